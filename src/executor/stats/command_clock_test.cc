// What is known of commands afterwards: statistics, SLOWLOG, MONITOR.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "executor/testing/test_executor.h"

namespace cobnut {

using namespace testing;

namespace {

void set_options(Server& server, const std::function<void(Options&)>& change) {
  const Status set = server.options.update([&](Options& options) -> Status {
    change(options);
    return Ok{};
  });
  REQUIRE(set.ok());
}

const CommandStats& stats_of(Server& server, Bytes name) {
  return server.stats[0].command(command_table().find(name)->number);
}

}  // namespace

TEST_CASE("commands are counted: run, failed, rejected, and how long they took") {
  Harness h;
  auto session = make_session();
  h.run(*session, "put a 1\r\nget a\r\nget a\r\nget\r\nnosuch\r\nfail\r\n");
  CHECK(stats_of(h.server, "put").calls.get() == 1);
  CHECK(stats_of(h.server, "get").calls.get() == 2);
  CHECK(stats_of(h.server, "get").rejected.get() == 1);
  CHECK(stats_of(h.server, "fail").calls.get() == 1);
  CHECK(stats_of(h.server, "fail").failed.get() == 1);
  CHECK(h.server.commands_run() == 4);
  CHECK(h.server.counters[0].errors.get() == 3);
  std::string errors;
  h.server.stats[0].errors.each([&](Bytes code, uint64_t count) {
    errors += std::string(code) + "=" + std::to_string(count) + " ";
  });
  CHECK(errors == "ERR=2 MINE=1 ");
  DurationCounts gets;
  gets.add(stats_of(h.server, "get").histogram);
  CHECK(gets.total() == 2);
  set_options(h.server, [](Options& o) { o.latency_tracking = false; });
  h.run(*session, "get a\r\ncount\r\n");
  CHECK(stats_of(h.server, "get").calls.get() == 3);
  CHECK(stats_of(h.server, "count").calls.get() == 1);
  DurationCounts untracked;
  untracked.add(stats_of(h.server, "count").histogram);
  CHECK(untracked.total() == 0);
  h.executor.home().forget(*session);
}

TEST_CASE("commands of a pipeline are timed together, but for those that are slow") {
  Harness h;
  auto session = make_session();
  h.run(*session, "nap 0\r\nnap 0\r\nnap 30\r\nnap 0\r\nget a\r\nnap 0\r\n");
  const CommandStats& naps = stats_of(h.server, "nap");
  CHECK(naps.calls.get() == 5);
  CHECK(naps.nanoseconds.get() >= 30'000'000);
  CHECK(stats_of(h.server, "get").calls.get() == 1);
  DurationCounts counts;
  counts.add(naps.histogram);
  CHECK(counts.total() == 5);
  CHECK(counts.percentile(100) >= 30'000'000);
  // Others may be in it, when the machine put this thread aside.
  const std::vector<LoggedCommand> slow = h.server.command_logs.slow.latest(10);
  const auto found =
      std::ranges::find(slow, std::vector<std::string>{"nap", "30"}, &LoggedCommand::argv);
  REQUIRE(found != slow.end());
  CHECK(found->amount >= 29'000);  // the others count with up to 1 us each
  h.executor.home().forget(*session);
}

TEST_CASE("commands that ran elsewhere are counted at home") {
  Harness h;
  auto session = make_session();
  set_options(h.server, [](Options& o) { o.slowlog_log_slower_than = 0; });
  Intruder intruder(h.shard_of("a"));
  CHECK(h.run(*session, "put a 1\r\n") == "");
  CHECK(stats_of(h.server, "put").calls.get() == 0);
  intruder.unlock();
  CHECK(h.run(*session, "mput a\r\n") ==
        "+OK\r\n-ERR wrong number of arguments for 'mput' command\r\n");
  CHECK(stats_of(h.server, "put").calls.get() == 1);
  CHECK(stats_of(h.server, "mput").rejected.get() == 1);
  const std::vector<LoggedCommand> slow = h.server.command_logs.slow.latest(10);
  REQUIRE(slow.size() == 1);
  CHECK(slow[0].argv == std::vector<std::string>{"put", "a", "1"});
  h.executor.home().forget(*session);
}

TEST_CASE("the slow log keeps the beginning of a request, and says what is missing") {
  Harness h;
  auto session = make_session();
  set_options(h.server, [](Options& o) {
    o.slowlog_log_slower_than = 0;
    o.slowlog_max_len = 2;
  });
  std::string many = "mput";
  for (int i = 1; i < 33; i++) many += " w" + std::to_string(i);
  h.run(*session, "echo one\r\necho " + std::string(129, 'x') + "\r\n" + many + "\r\n");
  const std::vector<LoggedCommand> slow = h.server.command_logs.slow.latest(10);
  REQUIRE(slow.size() == 2);
  CHECK(slow[1].argv[1] == std::string(128, 'x') + "... (1 more bytes)");
  REQUIRE(slow[0].argv.size() == 32);
  CHECK(slow[0].argv[30] == "w30");
  CHECK(slow[0].argv[31] == "... (2 more arguments)");
  h.run(*session, many.substr(0, many.rfind(' ')) + "\r\n");
  CHECK(h.server.command_logs.slow.latest(1)[0].argv[31] == "w31");
  set_options(h.server, [](Options& o) { o.slowlog_log_slower_than = -1; });
  h.server.command_logs.slow.clear();
  h.run(*session, "echo one\r\n");
  CHECK(h.server.command_logs.slow.size() == 0);
  set_options(h.server, [](Options& o) { o.slowlog_log_slower_than = INT64_MAX; });
  h.run(*session, "echo one\r\n");
  CHECK(h.server.command_logs.slow.size() == 0);
  h.executor.home().forget(*session);
}

TEST_CASE("a monitor sees what its loop runs, in order, from when it asked until it leaves") {
  Harness h;
  auto session = make_session();
  auto monitor = make_session();
  session->info().address = "127.0.0.1:1";
  for (Session* s : {session.get(), monitor.get()}) {
    s->info().loop = &h.mailbox;
    s->info().home = &h.executor.home();
  }
  h.run(*session, "echo before\r\n");
  h.server.monitors.add(*monitor);
  monitor->client.monitor = true;
  CHECK(h.run(*session, "put a 1\r\nget\r\nget \"x\\n\"\r\n").size() > 0);
  const auto owed = [&] {
    h.executor.home().sessions.touch(*monitor);
    return h.run(*session, "");
  };
  const std::string lines = owed();
  const size_t first = lines.find(" [0 127.0.0.1:1] \"put\" \"a\" \"1\"\r\n+");
  const size_t second = lines.find(" [0 127.0.0.1:1] \"get\" \"x\\n\"\r\n");
  CHECK(first != std::string::npos);
  CHECK(second != std::string::npos);
  CHECK(first < second);
  CHECK(std::count(lines.begin(), lines.end(), '\n') == 2);  // not the one that was rejected
  CHECK(lines[0] == '+');
  h.run(*session, "count\r\n");
  CHECK(owed().find("\"count\"") != std::string::npos);
  h.executor.home().forget(*monitor);
  CHECK_FALSE(h.server.monitors.any());
  CHECK(h.run(*session, "get a\r\n") == "$1\r\n1\r\n");
  h.executor.home().forget(*session);
}

}  // namespace cobnut
