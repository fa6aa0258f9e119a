// Configuration files as people have them: each starts the server, or is told line by line what to
// change; and what stands between a good file and a server that listens.
#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// tests/data/configurations/NAME.conf as --check-config judges it, against NAME.expected beside it.
// With the flag, the output is the same in a container with a memory limit.
int check_file(const std::string& name) {
  const Finished run =
      run_program({"/bin/sh", "-c",
                   "cd '" COBNUT_SOURCES "/tests/data/configurations' && exec '" + server_binary() +
                       "' --check-config " + name + ".conf --maxmemory 75%"});
  std::ifstream expected(COBNUT_SOURCES "/tests/data/configurations/" + name + ".expected");
  CHECK(run.output == std::string(std::istreambuf_iterator<char>(expected), {}));
  return run.status;
}

Finished start(const std::vector<std::string>& flags) {
  std::vector<std::string> argv{server_binary(), "--threads", "1"};
  argv.insert(argv.end(), flags.begin(), flags.end());
  return run_program(argv);
}

constexpr char kCannotStart[] = "cobnut: cannot start with this configuration:\n";

TEST_CASE("configuration files: the server starts with a container image's file") {
  if (is_redis()) return;
  CHECK(check_file("image") == 0);
  ServerProcess server({COBNUT_SOURCES "/tests/data/configurations/image.conf"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"AUTH", "a b"}).text() == "OK");
  CHECK(client.run({"FLUSHDB"}).is_error());
  CHECK(client.run({"hidden-config", "GET", "timeout"}).text(1) == "0");
  CHECK(eventually([&] { return contains(server.output(), "no effect, because "); }));
}

TEST_CASE("configuration files: each line that must change is told with what to write") {
  if (is_redis()) return;
  for (const char* name : {"chart", "compose", "cloud", "leftovers"}) CHECK(check_file(name) == 1);
}

TEST_CASE("configuration: renamed and disabled commands") {
  const Directory directory;
  const std::string file =
      directory.write("r.conf",
                      "rename-command GET fetch\nrename-command SET get\n"
                      "rename-command KEYS \"\"\nrename-command CONFIG b840\n"
                      "rename-command GEORADIUSBYMEMBER_RO a-rather-long-name\n"
                      "save \"\"\n");
  ServerProcess server({file});
  REQUIRE(server.ok());
  Connection client = server.connect(), monitor = server.connect();
  CHECK(monitor.run({"MONITOR"}).text() == "OK");
  CHECK(client.run({"get", "a", "1"}).text() == "OK");
  CHECK(client.run({"FETCH", "a"}).text() == "1");
  CHECK(contains(monitor.answer().text(), "\"get\" \"a\" \"1\""));
  CHECK(contains(monitor.answer().text(), "\"FETCH\" \"a\""));
  CHECK(client.run({"fetch"}).text() == "ERR wrong number of arguments for 'get' command");
  CHECK(contains(client.run({"set", "a", "1"}).text(), "ERR unknown command 'set'"));
  CHECK(contains(client.run({"keys", "*"}).text(), "ERR unknown command 'keys'"));
  CHECK(contains(client.run({"config", "get", "port"}).text(), "ERR unknown command 'config'"));
  CHECK(client.run({"b840", "get", "port"}).text(1) == std::to_string(server.port()));
  CHECK(client.run({"b840", "nope"}).text() == "ERR unknown subcommand 'nope'. Try B840 HELP.");
  CHECK(contains(client.run({"A-rather-long-name"}).text(), "'georadiusbymember_ro'"));
  CHECK(contains(client.run({"GEORADIUSBYMEMBER_RO"}).text(), "ERR unknown command"));
  // COMMAND finds them by the new name and shows the old one, as Redis does.
  CHECK(contains(client.run({"COMMAND", "INFO", "fetch"}).line(), "[[get, 2, "));
  CHECK(contains(client.run({"COMMAND", "INFO", "get"}).line(), "[[set, -3, "));
  CHECK(contains(client.run({"COMMAND", "INFO", "b840|get"}).line(), "[[config|get, -3, "));
  CHECK(client.run({"COMMAND", "INFO", "keys", "set", "config|get"}).line() == "[nil, nil, nil, ]");
  CHECK(client.run({"COMMAND", "LIST", "FILTERBY", "PATTERN", "key*"}).size() == 0);
  CHECK(client.run({"COMMAND", "GETKEYS", "fetch", "a"}).line() == "[a, ]");
  CHECK(contains(client.run({"INFO", "commandstats"}).text(), "cmdstat_get:calls=1,"));
}

TEST_CASE("configuration: commands that cannot be renamed") {
  if (is_redis()) return;
  const Directory directory;
  const std::string file = directory.write(
      "r.conf",
      "rename-command nope x\nrename-command GET set\nrename-command config|get y\nsave \"\"\n");
  const Finished check = start({"--check-config", file});
  CHECK(check.status == 1);
  CHECK(check.output ==
        kCannotStart + file + ":1: rename-command nope: there is no such command\n" + file +
            ":2: rename-command GET: there is a command set already\n" + file +
            ":3: rename-command config|get: a subcommand keeps its name: rename the "
            "command before the bar\n");
}

TEST_CASE("configuration: why it cannot listen, on the terminal and in the log") {
  if (is_redis()) return;
  const Directory directory;
  const std::string log = directory.path + "/it.log";
  const auto fails = [&](const std::vector<std::string>& flags, const std::string& reason) {
    std::vector<std::string> all{"--logfile", log};
    all.insert(all.end(), flags.begin(), flags.end());
    const Finished run = start(all);
    CHECK(run.status == 1);
    CHECK(run.output == "cobnut: " + reason + "\n");
    CHECK(contains(directory.read("it.log"), "server: cannot start: " + reason + "\n"));
  };
  ServerProcess other;
  REQUIRE(other.ok());
  const std::string port = std::to_string(other.port());
  fails({"--bind", "127.0.0.1", "--port", port},
        "cannot listen on 127.0.0.1 port " + port +
            ": Address already in use; is another server running there? Choose another port");
  fails({"--bind", "192.0.2.1", "--port", port},
        "cannot listen on 192.0.2.1 port " + port +
            ": Cannot assign requested address; bind takes addresses of this machine, or * for all "
            "of them");
  const std::string socket = directory.path + "/none/s";
  fails({"--port", "0", "--unixsocket", socket},
        "cannot listen on the unix socket " + socket +
            ": No such file or directory; create its directory first");
  fails({"--port", "0", "--unixsocket", directory.path + "/\x1b[2J/s"},
        "cannot listen on the unix socket " + directory.path +
            "/\\x1b[2J/s: No such file or directory; create its directory first");
  fails(
      {"--port", "0", "--unixsocket", directory.path + "/s", "--unixsocketgroup", "no-such-group"},
      "cannot listen on the unix socket " + directory.path + "/s: there is no group no-such-group");
}

TEST_CASE("configuration: port 80 without the right to it") {
  int first_free = 0;
  std::ifstream("/proc/sys/net/ipv4/ip_unprivileged_port_start") >> first_free;
  if (is_redis() || first_free <= 80) return;
  const Directory directory;
  const std::string program = directory.path + "/cobnut";  // where everybody may run it
  std::filesystem::copy_file(server_binary(), program);
  std::vector<std::string> argv{program, "--bind", "127.0.0.1", "--port", "80", "--threads", "1"};
  if (geteuid() == 0) {
    const std::vector<std::string> as_nobody{"setpriv",        "--reuid",    "65534",
                                             "--clear-groups", "--inh-caps", "-all"};
    argv.insert(argv.begin(), as_nobody.begin(), as_nobody.end());
  }
  const Finished run = run_program(argv);
  CHECK(run.status == 1);
  CHECK(contains(run.output,
                 "cobnut: cannot listen on 127.0.0.1 port 80: Permission denied; ports below 1024 "
                 "need root or CAP_NET_BIND_SERVICE: choose another port\n"));
}

TEST_CASE("configuration: the socket belongs to the group that is asked for") {
  if (is_redis() || geteuid() != 0) return;
  const Directory directory;
  const std::string socket = directory.path + "/s";
  ServerProcess server({"--unixsocket", socket, "--unixsocketgroup", "daemon"});
  REQUIRE(server.ok());
  struct stat about {};
  REQUIRE(stat(socket.c_str(), &about) == 0);
  CHECK(about.st_gid == 1);  // daemon has had this number since the first Unix systems
}

TEST_CASE("configuration: 4096 databases") {
  if (is_redis()) return;
  ServerProcess server({"--databases", "4096"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  for (const char* db : {"300", "4095"}) {
    CHECK(client.run({"SELECT", db}).text() == "OK");
    CHECK(client.run({"SET", "a", db, "EX", "100"}).text() == "OK");
  }
  CHECK(client.run({"SELECT", "4096"}).text() == "ERR DB index is out of range");
  CHECK(client.run({"GET", "a"}).text() == "4095");
  CHECK(contains(client.run({"INFO", "keyspace"}).text(), "db300:keys=1,expires=1"));
  CHECK(client.run({"FLUSHALL"}).text() == "OK");
}

TEST_CASE("configuration: what tools read of threads and builds") {
  if (is_redis()) return;
  ServerProcess server({}, 2);
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"CONFIG", "GET", "io-threads"}).text(1) == "2");
  const std::string info = client.run({"INFO"}).text();
  for (const char* line : {"\r\nprocess_supervised:no\r\n", "\r\nio_threads_active:1\r\n",
                           "\r\nrdb_last_bgsave_status:ok\r\n", "\r\nrdb_last_save_time:1",
                           "\r\nmaster_replid:", "\r\nredis_build_id:"}) {
    CAPTURE(line);
    CHECK(contains(info, line));
  }
  CHECK(!contains(info, "redis_build_id:0000000000000000"));
}

}  // namespace
}  // namespace cobnut::test
