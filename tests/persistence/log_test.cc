// The AOF: what clients were told survives the end of the process, however it ends.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/logged_server.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

TEST_CASE("log: what was acknowledged is there after a kill, with every type and database") {
  for (const std::string policy : {"always", "everysec", "no"}) {
    CAPTURE(policy);
    const Directory directory;
    std::string digest;
    for (int round = 0; round < 3; round++) {
      CAPTURE(round);
      ServerProcess server(with_log(directory, policy), round + 1);
      REQUIRE(server.ok());
      Connection client = server.connect();
      if (round > 0) {
        CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
        CHECK(client.run({"FCALL", "f", "0"}).integer() == 7);
        CHECK(client.run({"TTL", "late"}).integer() > 900);
        CHECK(client.run({"XPENDING", "stream", "group"}).part(0)->integer == 1);
      }
      fill(client);
      digest = client.run({"DEBUG", "DIGEST"}).text();
      CHECK(server.stop(round == 1 ? SIGTERM : SIGKILL) == (round == 1 ? 0 : 128 + SIGKILL));
    }
  }
}

TEST_CASE("log: with always, no counter is below what its clients were told") {
  constexpr int kClients = 4;
  const Directory directory;
  std::vector<int64_t> told(kClients);
  for (int round = 0; round < 3; round++) {
    CAPTURE(round);
    ServerProcess server(with_log(directory, "always"));
    REQUIRE(server.ok());
    Connection reader = server.connect();
    for (int i = 0; i < kClients; i++) {
      const std::string text = reader.run({"GET", "counter " + std::to_string(i)}).text();
      CHECK((text.empty() ? 0 : std::stoll(text)) >= told[static_cast<size_t>(i)]);
    }
    std::atomic<int> busy{0};
    std::thread killer([&] {
      CHECK(eventually([&] { return busy.load() == kClients; }));
      CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
    });
    in_threads(kClients, [&](int i) {
      Connection client = server.connect();
      for (int sent = 0;; sent++) {
        const Answer answer = client.run({"INCR", "counter " + std::to_string(i)});
        if (!answer.ok()) return;
        told[static_cast<size_t>(i)] = answer.integer();
        if (sent == 200) busy++;
      }
    });
    killer.join();
  }
}

size_t log_files(const Directory& directory) {
  size_t files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path + "/log"))
    files += entry.path().extension() == ".log";
  return files;
}

TEST_CASE(
    "log: BGREWRITEAOF drops what is not needed, while databases are swapped and keys change") {
  const Directory directory;
  const std::string value(20'000, 'x');
  std::string digest;
  {
    ServerProcess server(with_log(directory, "everysec"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    fill(client);
    for (int i = 0; i < 2000; i++) client.append({"SET", "key " + std::to_string(i % 50), value});
    for (int i = 0; i < 2000; i++) client.answer();
    for (int i = 0; i < 20'000; i++) client.append({"SET", "small " + std::to_string(i), "v"});
    for (int i = 0; i < 20'000; i++) client.answer();
    REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
    CHECK(log_files(directory) > 4);
    CHECK(client.run({"BGREWRITEAOF"}).text() == "Background append only file rewriting started");
    for (int i = 0; info_value(client, "default", "aof_rewrites") == "0"; i++) {
      client.run({"SWAPDB", "0", "5"});
      client.run({"SET", "small " + std::to_string(i), "w"});
      client.run({"RENAME", "small " + std::to_string(i), "moved " + std::to_string(i)});
      client.run({"INCR", "turns"});
    }
    CHECK(log_files(directory) <= 3);
    client.run({"SET", "after", "the end"});
    digest = client.run({"DEBUG", "DIGEST"}).text();
    REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(with_log(directory, "everysec"));
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
  CHECK(client.run({"FCALL", "f", "0"}).integer() == 7);
}

TEST_CASE("log: cycles end while clients write without pause") {
  constexpr int64_t kCycles = 3;
  const std::string value(10'000, 'x');
  const Directory directory;
  ServerProcess server(with_log(directory, "everysec", {"--auto-aof-rewrite-min-size", "1mb"}));
  REQUIRE(server.ok());
  std::atomic<bool> over{false};
  std::thread writer([&] {
    constexpr int kAtOnce = 100;
    Connection client = server.connect();
    while (!over) {
      for (int i = 0; i < kAtOnce; i++) client.append({"SET", "key " + std::to_string(i), value});
      for (int i = 0; i < kAtOnce; i++) client.answer();
    }
  });
  Connection client = server.connect();
  CHECK(rewritten(client, kCycles - 1));
  over = true;
  writer.join();
}

TEST_CASE("log: a small log is written anew when it has grown, and then rests") {
  const Directory directory;
  ServerProcess server(with_log(directory, "everysec", {"--auto-aof-rewrite-min-size", "1mb"}));
  REQUIRE(server.ok());
  Connection client = server.connect();
  const auto rewrites = [&] { return std::stoll(info_value(client, "default", "aof_rewrites")); };
  const auto grow = [&] {
    for (int i = 0; i < 1500; i++)
      client.run({"SET", "key " + std::to_string(i % 100), std::string(1000, 'x')});
  };
  const auto rests = [&] {  // the cycle that runs now may still end
    const int64_t most = rewrites() + 1;
    return !eventually([&] { return rewrites() > most; }, std::chrono::seconds(1));
  };
  for (int turn = 0; turn < 3; turn++) {
    const int64_t before = rewrites();
    grow();
    CHECK(rewritten(client, before));
    CHECK(rests());
  }
  client.run({"FLUSHALL"});
  CHECK(rests());
}

// ---- DEBUG LOADAOF

TEST_CASE("log: DEBUG LOADAOF drops all keys and reads them from the log, which goes on") {
  const Directory directory;
  std::string digest;
  {
    ServerProcess server(with_log(directory, "everysec"));
    REQUIRE(server.ok());
    Connection client = server.connect(), waiting = server.connect();
    waiting.append({"BLPOP", "nothing", "0"});
    for (int64_t turn = 0; turn < 3; turn++) {
      CAPTURE(turn);
      fill(client);
      digest = client.run({"DEBUG", "DIGEST"}).text();
      CHECK(client.run({"DEBUG", "LOADAOF"}).text() == "OK");
      CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
      CHECK(client.run({"FCALL", "f", "0"}).integer() == 7);
      CHECK(client.run({"TTL", "late"}).integer() > 900);
      CHECK(client.run({"XPENDING", "stream", "group"}).part(0)->integer == 1);
      client.run({"BGREWRITEAOF"});
      CHECK(rewritten(client, turn));
    }
    CHECK(client.run({"RPUSH", "nothing", "x"}).integer() == 1);
    CHECK(waiting.answer().line() == "[nothing, x, ]");
    CHECK(client.run({"INCR", "number"}).integer() == 3 * 42 + 1);
    digest = client.run({"DEBUG", "DIGEST"}).text();
    REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(with_log(directory, "everysec"));
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DEBUG", "DIGEST"}).text() == digest);
}

TEST_CASE("log: it follows DEBUG RELOAD, with functions, even when there is no file to read") {
  const std::string library =
      "#!lua name=lib\nredis.register_function('f', function() return 8 end)";
  for (const bool has_file : {true, false}) {
    CAPTURE(has_file);
    const Directory directory;
    {
      ServerProcess server(with_log(directory, "always"));
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"SET", "a", "1"});
      client.run({"FUNCTION", "LOAD", library});
      if (has_file) CHECK(client.run({"SAVE"}).text() == "OK");
      client.run({"SET", "a", "2"});
      client.run({"SET", "b", "2"});
      client.run({"FUNCTION", "FLUSH"});
      CHECK(client.run({"DEBUG", "RELOAD", "NOSAVE"}).is_error() != has_file);
      CHECK(client.run({"DBSIZE"}).integer() == (has_file ? 1 : 0));
    }
    ServerProcess server(with_log(directory, "always"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"MGET", "a", "b"}).line() == (has_file ? "[1, nil, ]" : "[nil, nil, ]"));
    CHECK(client.run({"FCALL", "f", "0"}).is_error() != has_file);
  }
}

TEST_CASE("log: no change is lost when others write and a cycle runs during DEBUG LOADAOF") {
  constexpr int kClients = 3, kTurns = 300;
  const Directory directory;
  ServerProcess server(with_log(directory, "always"));
  REQUIRE(server.ok());
  std::atomic<int> busy{kClients};
  std::thread loads([&] {
    Connection client = server.connect();
    for (int turn = 0; busy > 0; turn++) {
      if (turn % 3 == 0) client.run({"BGREWRITEAOF"});
      CHECK(client.run({"DEBUG", "LOADAOF"}).text() == "OK");
    }
  });
  in_threads(kClients, [&](int i) {
    Connection client = server.connect();
    for (int64_t turn = 1; turn <= kTurns; turn++)
      CHECK(client.run({"INCR", "counter " + std::to_string(i)}).integer() == turn);
    busy--;
  });
  loads.join();
}

TEST_CASE("log: DEBUG LOADAOF that cannot load costs no key") {
  const Directory directory;
  ServerProcess server(
      {"--dir", directory.path, "--enable-debug-command", "yes", "--appendfsync", "always"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  client.run({"SET", "a", "1"});
  CHECK(contains(client.run({"DEBUG", "LOADAOF"}).text(), "ERR no data log in"));
  CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  CHECK(rewritten(client, 0));
  client.run({"MULTI"});
  client.run({"DEBUG", "LOADAOF"});
  CHECK(contains(client.run({"EXEC"}).line(), "not allowed inside a transaction"));
  client.run({"SET", "b", "2"});
  // A log that is not written any more is read all the same, as on Redis.
  CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
  client.run({"SET", "b", "3"});
  CHECK(client.run({"DEBUG", "LOADAOF"}).text() == "OK");
  CHECK(client.run({"MGET", "a", "b"}).line() == "[1, 2, ]");
  constexpr uintmax_t kHeaderBytes = 128;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path + "/log")) {
    if (entry.path().extension() == ".log") std::filesystem::resize_file(entry, kHeaderBytes);
  }
  CHECK(contains(client.run({"DEBUG", "LOADAOF"}).text(), "the end of the file is missing"));
  CHECK(client.run({"MGET", "a", "b"}).line() == "[1, 2, ]");
}

TEST_CASE("log: it can be turned on and off, and takes the keys that are there with it") {
  const Directory directory;
  std::string digest;
  {
    ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"WAITAOF", "1", "0", "0"}).is_error());
    fill(client);
    for (int64_t turn = 0; turn < 3; turn++) {
      CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
      CHECK(rewritten(client, turn));
      CHECK(client.run({"SET", "turn", std::to_string(turn)}).text() == "OK");
      if (turn == 2) break;
      CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
      CHECK(client.run({"SET", "unseen " + std::to_string(turn), "x"}).text() == "OK");
    }
    digest = client.run({"DEBUG", "DIGEST"}).text();
    REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(with_log(directory, "everysec"));
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
}

TEST_CASE("log: without one, the start takes dump.rdb into a new one") {
  const Directory directory;
  std::string digest;
  {
    ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    fill(client);
    digest = client.run({"DEBUG", "DIGEST"}).text();
    CHECK(client.run({"SAVE"}).text() == "OK");
  }
  for (int round = 0; round < 2; round++) {
    CAPTURE(round);
    ServerProcess server(with_log(directory, "everysec"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
    std::filesystem::remove(directory.path + "/dump.rdb");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
}

TEST_CASE("log: a folder is for one server") {
  const Directory directory;
  ServerProcess server(with_log(directory, "everysec"));
  REQUIRE(server.ok());
  std::vector<std::string> argv = {server_binary(), "--port", std::to_string(free_port())};
  const Flags flags = with_log(directory, "everysec");
  argv.insert(argv.end(), flags.begin(), flags.end());
  const Finished second = run_program(argv);
  CHECK(second.status == 1);
  CHECK(contains(second.output, "another server uses this data log"));
}

TEST_CASE("log: a folder that was moved away while the log was off stays as it was") {
  const Directory directory;
  {
    ServerProcess server(with_log(directory, "everysec"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "before", "x"});
    CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
    std::filesystem::rename(directory.path + "/log", directory.path + "/old");
    CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
    CHECK(rewritten(client, 0));
    client.run({"SET", "after", "x"});
  }
  ServerProcess server(with_log(directory, "everysec"));
  REQUIRE(server.ok());
  CHECK(server.connect().run({"EXISTS", "before", "after"}).integer() == 2);
}

}  // namespace
}  // namespace cobnut::test
