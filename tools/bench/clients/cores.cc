// How many commands the server's executors run in a second on several threads, without sockets.
//
//   cores LOAD uniform|zipf|hot KEYS MILLISECONDS SOCKET_US [options of cobnut]
//   cores handover
//
// LOAD is one of these:
//   get, set
//   mget, mget100                   read 10 keys, and 100
//   get+set, mget+set, mget100+set  one command in eight is a SET
//   mset                            writes 10 keys
//   multi                           a transaction of 5 SETs, which counts as one command
//   script                          reads and writes one key
//   serial-script                   the same with a computed key, so that it cannot be proven
//   get-beside-scripts              only the first thread's GETs count; others run serial scripts
//
// `--threads` is the number of threads. Each has 50 clients with pipelines of 16 commands. All KEYS
// keys are there before, with values of 64 bytes. zipf chooses keys by Zipf's law with exponent
// 0.99, and hot always chooses the same. A thread spins SOCKET_US microseconds for each pipeline
// without a shard, as a server would spend them in system calls.
//
// Prints the commands of a second, and the percentage of all commands that were queued at a busy
// shard. `handover` prints the nanoseconds that a cache line takes from one core to another.
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <numeric>
#include <random>

#include "base/log.h"
#include "base/numbers.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "config/flags.h"
#include "cores_loop.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "main/prepare_shards.h"
#include "persist/aof/aof_manager.h"
#include "persist/change_feed.h"
#include "persist/snapshot/dump_saver.h"
#include "resp/request_encoder.h"
#include "script/script_running.h"
#include "server_state/user_sources.h"

namespace cobnut::bench {
namespace {

constexpr size_t kDepth = 16;
constexpr size_t kCommandsPerSet = 8;  // in a mixed load
constexpr size_t kDrawsPerKey = 4;     // so that the keys of a load repeat seldom
constexpr int64_t kKeysMax = 100'000'000;
constexpr Bytes kKeyPrefix = "key:";
constexpr Bytes kScript = "return redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]))";
constexpr Bytes kSerialScript =
    "return redis.call('SET', KEYS[1] .. '', redis.call('GET', KEYS[1]))";
constexpr char kUsage[] =
    "usage: cores LOAD uniform|zipf|hot KEYS MILLISECONDS SOCKET_US [options of cobnut]\n"
    "       cores handover\n"
    "LOAD: get, set, mget, mget100, get+set, mget+set, mget100+set, mset, multi, script, "
    "serial-script, get-beside-scripts";

[[noreturn]] void fail(const std::string& what) {
  fprintf(stderr, "cores: %s\n", what.c_str());
  _exit(1);  // threads may run
}

template <typename Value>
Value checked(Result<Value> result) {
  if (!result.ok()) fail(result.error());
  return std::move(*result);
}

// ---- loads

std::string repeated(const std::string& text, size_t times) {
  std::string all;
  while (times-- > 0) all += text;
  return all;
}

struct Exchange {
  std::string request, reply;
};

Exchange exchange_of(Bytes name) {
  const std::string key = std::string(kKeyPrefix) + std::string(kKeyDigits, '0');
  const std::string value(64, 'x'), found = "$64\r\n" + value + "\r\n", ok = "+OK\r\n";
  const auto request = [](const std::vector<Bytes>& argv) { return encode_request(argv); };
  if (name == "get") return {request({"GET", key}), found};
  if (name == "set") return {request({"SET", key, value}), ok};
  if (name == "script") return {request({"EVALSHA", script_sha(kScript), "1", key}), ok};
  if (name == "serial-script") {
    return {request({"EVALSHA", script_sha(kSerialScript), "1", key}), ok};
  }
  if (name == "multi") {
    return {request({"MULTI"}) + repeated(request({"SET", key, value}), 5) + request({"EXEC"}),
            ok + repeated("+QUEUED\r\n", 5) + "*5\r\n" + repeated(ok, 5)};
  }
  if (name == "mset") {
    std::vector<Bytes> argv{"MSET"};
    for (size_t i = 0; i < 10; i++) argv.insert(argv.end(), {key, value});
    return {request(argv), ok};
  }
  if (name != "mget" && name != "mget100") fail(kUsage);
  const size_t keys = name == "mget" ? 10 : 100;
  std::vector<Bytes> argv(1 + keys, key);
  argv[0] = "MGET";
  return {request(argv), "*" + std::to_string(keys) + "\r\n" + repeated(found, keys)};
}

Load load_of(Bytes name) {
  constexpr Bytes kMixed = "+set";
  const bool is_mixed = name.ends_with(kMixed);
  if (is_mixed) name.remove_suffix(kMixed.size());
  const Exchange usual = exchange_of(name), set = exchange_of("set");
  Load load{.depth = kDepth};
  for (size_t i = 0; i < kDepth; i++) {
    const Exchange& next = is_mixed && i % kCommandsPerSet == kCommandsPerSet / 2 ? set : usual;
    load.requests += next.request;
    load.replies += next.reply;
  }
  for (size_t at = 0; (at = load.requests.find(kKeyPrefix, at)) != std::string::npos;)
    load.key_at.push_back(at += kKeyPrefix.size());
  return load;
}

std::vector<uint32_t> draw_keys(Bytes choice, size_t keys) {
  if (choice == "hot") return {0};
  if (choice != "uniform" && choice != "zipf") fail(kUsage);
  std::mt19937_64 random(1);
  std::vector<uint32_t> drawn(keys * kDrawsPerKey);
  if (choice == "uniform") {
    std::ranges::generate(drawn, [&] { return random() % keys; });
    return drawn;
  }
  std::vector<double> weights(keys);
  for (size_t rank = 0; rank < keys; rank++)
    weights[rank] = std::pow(static_cast<double>(rank + 1), -0.99);
  std::discrete_distribution<uint32_t> zipf(weights.begin(), weights.end());
  std::ranges::generate(drawn, [&] { return zipf(random); });
  return drawn;
}

// ---- the server

// What src/main/run_server.cc builds, without listeners and without replication.
class Process {
 public:
  Process(const Options& options, acl::UserList users)
      : server_(options, static_cast<size_t>(options.threads)) {
    server_.lifecycle.set_phase(Phase::kLoading);
    server_.users.replace(nullptr, std::move(users));
    checked(prepare_shards(server_, options, server_.counters.size()));
    for (size_t i = 0; i < server_.counters.size(); i++) {
      loops_.push_back(std::make_unique<BenchLoop>(server_, i));
      server_.loops.push_back(loops_.back().get());
    }
    saver_.emplace(server_);
    keeper_.emplace(server_, feed_);
    for (const auto& loop : loops_) loop->start();
    checked(keeper_->load_at_start(*saver_));
    script_store().add(checked(make_script(kSerialScript)), true);
    saver_->end_loading();
    server_.lifecycle.set_phase(Phase::kServing);
    checked(load_script(kScript, true));
  }
  ~Process() {
    saver_->end();
    keeper_->begin_stop();
    for (const auto& loop : loops_) loop->end();
    keeper_->end();
  }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  void fill(size_t keys) {
    Load load = load_of("set");
    load.keys.resize(keys);
    std::iota(load.keys.begin(), load.keys.end(), 0);
    run(load, load, keys / loops_.size() / kDepth + 1, INT64_MAX);
    constexpr int64_t kSliceUs = 500;
    for (size_t i = 0; i < server_.shards.size(); i++) {
      for (bool more = true; more;)  // tables finish growing
        with_shard(server_, i, [&] { more = server_.shards[i]->keyspace.upkeep().run(kSliceUs); });
    }
  }

  // Returns the number of commands of each loop. `pipelines`: of each loop.
  std::vector<uint64_t> run(const Load& of_first, const Load& of_others, uint64_t pipelines,
                            int64_t until_ms) {
    constexpr std::chrono::milliseconds kTick{100};
    std::vector<std::future<uint64_t>> results;
    results.reserve(loops_.size());
    for (const auto& loop : loops_)
      results.push_back(loop->send(results.empty() ? of_first : of_others, pipelines, until_ms));
    std::vector<uint64_t> commands;
    for (std::future<uint64_t>& result : results) {
      while (result.wait_for(kTick) != std::future_status::ready) keeper_->tick();
      commands.push_back(result.get());
    }
    return commands;
  }

  uint64_t waited() const {
    return server_.sum(&LoopCounters::commands_queued) +
           server_.sum(&LoopCounters::transactions_queued);
  }

 private:
  Server server_;
  std::vector<std::unique_ptr<BenchLoop>> loops_;
  aof::ChangeFeed feed_{server_};
  std::optional<DumpSaver> saver_;  // these two need the shards
  std::optional<aof::AofManager> keeper_;
};

int64_t number_in(Bytes arg, int64_t least, int64_t most) {
  const std::optional<int64_t> number = parse_int(arg);
  if (!number || *number < least || *number > most) fail(kUsage);
  return *number;
}

Process start_process(std::span<const char* const> flags) {
  static const CommandTable table(command_families());
  set_command_table(&table);
  log::set_level(log::Level::kWarning);
  CommandLine line = checked(parse_command_line(flags));
  Options& options = line.options;
  options.threads = std::max<int64_t>(options.threads, 1);
  if (options.dir.empty()) options.dir = ".";
  return {options, checked(configured_users(table, options, line.users))};
}

void measure(std::span<const char* const> argv) {
  constexpr size_t kOwnArgs = 5;
  if (argv.size() < kOwnArgs) fail(kUsage);
  const auto keys = static_cast<size_t>(number_in(argv[2], 1, kKeysMax));
  const int64_t run_ms = number_in(argv[3], 1, INT32_MAX);
  const bool is_beside = Bytes(argv[0]) == "get-beside-scripts";
  Load load = load_of(is_beside ? "get" : argv[0]), scripts = load_of("serial-script");
  load.socket_us = scripts.socket_us = number_in(argv[4], 0, INT32_MAX);
  load.keys = draw_keys(argv[1], keys);
  if (is_beside) scripts.keys = load.keys;

  Process process = start_process(argv.subspan(kOwnArgs));
  process.fill(keys);

  const uint64_t waited_before = process.waited();
  const int64_t began_us = monotonic_clock_us();
  const std::vector<uint64_t> commands =
      process.run(load, is_beside ? scripts : load, UINT64_MAX, monotonic_clock_ms() + run_ms);
  const auto all = static_cast<double>(std::reduce(commands.begin(), commands.end()));
  const double counted = is_beside ? static_cast<double>(commands[0]) : all;
  printf("%.0f %.1f\n", 1e6 * counted / static_cast<double>(monotonic_clock_us() - began_us),
         100 * static_cast<double>(process.waited() - waited_before) / all);
}

// Two threads write one word in turns.
void measure_handover() {
  constexpr int64_t kRunUs = 200'000;
  alignas(64) std::atomic<int64_t> turn{0};  // the other thread's if it is odd; -1: the end
  std::thread other([&] {
    for (int64_t seen = 0; seen >= 0; seen = turn.load()) {
      if (seen % 2 == 1) turn.store(seen + 1);
    }
  });
  int64_t turns = 0;
  for (const int64_t until_us = monotonic_clock_us() + kRunUs; monotonic_clock_us() < until_us;) {
    turn.store(turns + 1);
    for (turns += 2; turn.load() != turns;) {
    }
  }
  turn.store(-1);
  other.join();
  printf("%.0f\n", 1000.0 * kRunUs / static_cast<double>(turns));
}

}  // namespace
}  // namespace cobnut::bench

int main(int argc, char** argv) {
  if (argc == 2 && cobnut::Bytes(argv[1]) == "handover")
    return cobnut::bench::measure_handover(), 0;
  cobnut::bench::measure({argv + 1, static_cast<size_t>(argc - 1)});
}
