// Histories of real clients over sockets are linearizable, key by key and over several keys.
#include <doctest/doctest.h>
#include <sched.h>

#include <atomic>
#include <chrono>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/counting_load.h"
#include "tests/support/folder.h"
#include "tests/support/linearizability.h"
#include "tests/support/logged_server.h"
#include "tests/support/mixed_load.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

using linearizability::Kind;
using linearizability::Operation;
using linearizability::Value;
using History = std::vector<Operation>;

constexpr int kClients = 4;

int64_t now_ns() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

Value value_of(const std::string& text, bool nil) {
  return nil ? Value{} : Value{std::stoll(text)};
}

// Every client runs `rounds` steps. A step adds its operation, and this adds the times.
template <typename Step>
History record(const ServerProcess& server, int rounds, Step step) {
  std::vector<History> histories(kClients);
  std::vector<std::thread> threads;
  std::atomic<int> ready{0};
  for (int me = 0; me < kClients; me++) {
    threads.emplace_back([&, me] {
      Connection client = server.connect();
      std::mt19937 random(static_cast<unsigned>(me) + 1);
      History& history = histories[static_cast<size_t>(me)];
      ready++;
      while (ready < kClients) std::this_thread::yield();
      for (int round = 0; round < rounds; round++) {
        const int64_t called = now_ns();
        step(client, random, me * rounds + round, history);
        history.back().client = me;
        history.back().called = called;
        history.back().returned = now_ns();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  History all;
  for (const History& history : histories) all.insert(all.end(), history.begin(), history.end());
  return all;
}

void check_linearizable(const History& history) {
  const linearizability::Verdict verdict = linearizability::check(history);
  CHECK_MESSAGE(verdict.answer == linearizability::Answer::kYes, verdict.key << "\n"
                                                                             << verdict.explain);
}

std::string random_key(std::mt19937& random) { return "register:" + std::to_string(random() % 3); }

TEST_CASE("linearizable: GET, SET, DEL and INCRBY by single commands") {
  ServerProcess server;
  REQUIRE(server.ok());
  check_linearizable(record(
      server, rounds(3000),
      [](Connection& client, std::mt19937& random, int unique, History& history) {
        const std::string key = random_key(random);
        switch (random() % 8) {
          case 0:
            client.run({"DEL", key});
            history.push_back({.key = key, .kind = Kind::kWrite});
            break;
          case 1:
          case 2:
            client.run({"SET", key, std::to_string(unique * 1000)});
            history.push_back({.key = key, .kind = Kind::kWrite, .argument = unique * 1000});
            break;
          case 3:
          case 4: {
            const int64_t result = client.run({"INCRBY", key, "7"}).integer();
            history.push_back(
                {.key = key, .kind = Kind::kIncrement, .argument = 7, .result = result});
            break;
          }
          default: {
            const Answer got = client.run({"GET", key});
            history.push_back(
                {.key = key, .kind = Kind::kRead, .result = value_of(got.text(), got.is_nil())});
          }
        }
      }));
}

// ---- several keys at once

constexpr int kThreads = 4;
const char* const kShardCounts[] = {"2", "256"};  // nearly all keys share a shard, or hardly any

// A sanitizer makes scripts and long replies far slower than plain commands.
int heavy_rounds(int count) { return is_sanitized() ? count / 12 : count; }

Flags with_shards(const char* shards, Flags flags = {}) {
  // A script that hangs must be reported as that, and not as a BUSY reply to somebody else.
  flags.insert(flags.end(), {"--shards", shards, "--busy-reply-threshold", "0"});
  return flags;
}

TEST_CASE("linearizable: commands, transactions and scripts beside expiry and blocked clients") {
  for (const char* shards : kShardCounts) {
    for (const int depth : {1, 8}) {
      CAPTURE(std::string(shards));
      CAPTURE(depth);
      ServerProcess server(with_shards(shards), kThreads);
      REQUIRE(server.ok());
      check_mixed_load(server,
                       {.transactions = heavy_rounds(depth == 1 ? 2000 : 4000), .depth = depth});
    }
  }
}

TEST_CASE("linearizable: proven and unproven scripts beside SCRIPT KILL") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    ServerProcess server(with_shards(shards), kThreads);
    REQUIRE(server.ok());
    Connection client = server.connect();
    // Without a threshold, short scripts can be killed too.
    REQUIRE(client.run({"CONFIG", "SET", "busy-reply-threshold", "0"}).text() == "OK");
    check_mixed_load(server, {.transactions = heavy_rounds(480), .depth = 2, .kills = true});
    CHECK(std::stoll(info_value(client, "stats", "cobnut_proven_script_calls")) > 0);
    CHECK(std::stoll(info_value(client, "stats", "cobnut_unproven_script_calls")) > 0);
  }
}

TEST_CASE("linearizable: scripts of all kinds with 32 threads") {
  ServerProcess server(with_shards("256"), 32);
  REQUIRE(server.ok());
  check_mixed_load(server, {.transactions = heavy_rounds(240), .depth = 4});
}

// Readers then overlap most, and a batch often writes to a shard that it reads.
TEST_CASE("linearizable: pipelines of reads and writes without scripts and transactions") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    ServerProcess server(with_shards(shards), kThreads);
    REQUIRE(server.ok());
    check_mixed_load(server, {.transactions = rounds(8000), .depth = 16, .only_commands = true});
  }
}

TEST_CASE("linearizable: DBSIZE, RANDOMKEY and KEYS beside writes to several keys") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    ServerProcess server(with_shards(shards), kThreads);
    REQUIRE(server.ok());
    for (const int depth : {1, 4}) check_counting_load(server, rounds(400), depth);
  }
}

// A reader stays in the shard for long, so that it is there also on a machine with few free cores.
TEST_CASE("linearizable: a pipeline that reads a key and then writes it waits for other readers") {
  ServerProcess server({}, kThreads);
  REQUIRE(server.ok());
  std::vector<std::string> long_read(5000, "counter");
  long_read[0] = "MGET";
  constexpr int kReaders = 2;
  std::atomic<int> readers{kReaders}, torn{0};
  std::atomic<int64_t> writes{0};
  in_threads(kThreads, [&](int me) {
    Connection client = server.connect();
    if (me < kReaders) {
      for (int i = 0; i < heavy_rounds(600); i++) {
        const Answer values = client.run(long_read);
        torn += values.text(0) != values.text(long_read.size() - 2);
      }
      readers--;
      return;
    }
    do {
      client.append({"GET", "counter"});
      client.append({"INCR", "counter"});
      client.answer();
      writes += client.answer().integer() > 0;
    } while (readers > 0 && client.ok());
  });
  CHECK(torn.load() == 0);
  CHECK(server.connect().run({"GET", "counter"}).text() == std::to_string(writes.load()));
}

TEST_CASE("linearizable: beside eviction") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    ServerProcess server(with_shards(shards, {"--maxmemory-policy", "volatile-random"}), kThreads);
    REQUIRE(server.ok());
    Connection client = server.connect();
    const int64_t limit = std::stoll(info_value(client, "memory", "used_memory")) + (8 << 20);
    REQUIRE(client.run({"CONFIG", "SET", "maxmemory", std::to_string(limit)}).text() == "OK");
    check_mixed_load(server, {.transactions = heavy_rounds(2000), .depth = 4, .evicts = true});
    CHECK(info_value(client, "stats", "evicted_keys") != "0");
  }
}

TEST_CASE("linearizable: the log keeps the order of changes") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    const Directory directory;
    const Flags flags = with_log(directory, "no", with_shards(shards));
    std::string digest;
    {
      ServerProcess server(flags, kThreads);
      REQUIRE(server.ok());
      check_mixed_load(server, {.transactions = heavy_rounds(2000), .depth = 4});
      digest = server.connect().run({"DEBUG", "DIGEST"}).text();
    }
    ServerProcess again(flags, kThreads);
    REQUIRE(again.ok());
    CHECK(again.connect().run({"DEBUG", "DIGEST"}).text() == digest);
  }
}

// A thread then loses its core all the time, also while it holds shards or waits for them.
TEST_CASE("linearizable: 8 threads on one core") {
  for (const char* shards : kShardCounts) {
    CAPTURE(std::string(shards));
    cpu_set_t all, one;
    REQUIRE(sched_getaffinity(0, sizeof all, &all) == 0);
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    REQUIRE(sched_setaffinity(0, sizeof one, &one) == 0);  // the server inherits it
    ServerProcess server(with_shards(shards), 8);
    REQUIRE(sched_setaffinity(0, sizeof all, &all) == 0);
    REQUIRE(server.ok());
    check_mixed_load(server, {.transactions = rounds(1000), .depth = 4});
  }
}

// Each round has a key that lives for 2 ms, and a writer that comes at about its end. The writer's
// clock is old, because it has worked in another shard first.
TEST_CASE("linearizable: nobody prolongs a key that a reader has seen gone") {
  ServerProcess server(with_shards("256", {"--enable-debug-command", "yes"}), kThreads);
  REQUIRE(server.ok());
  Connection writer = server.connect();
  writer.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
  const size_t bytes = is_sanitized() ? 100 : 500;  // a few LCS take as long as the key lives
  writer.run({"MSET", "a", std::string(bytes, 'a'), "b", std::string(bytes, 'b')});
  const int count = rounds(400);
  std::atomic<int> round_now{-1};
  std::vector<std::atomic<bool>> was_missed(static_cast<size_t>(count));
  std::vector<bool> was_prolonged;
  const auto key_of = [](int round) { return "brief:" + std::to_string(round); };
  const auto read = [&] {
    Connection reader = server.connect();
    for (int round = round_now; round < count; round = round_now) {
      if (reader.run({"GET", key_of(round)}).is_nil() && round >= 0)
        was_missed[static_cast<size_t>(round)] = true;
    }
  };
  const std::string script =
      "for i = 1, tonumber(ARGV[2]) do redis.call('lcs', 'a', 'b', 'len') end "
      "return redis.call('persist', ARGV[1])";
  in_threads(kThreads, [&](int me) {
    if (me > 0) return read();
    for (int round = 0; round < count; round++) {
      writer.run({"SET", key_of(round), "v", "PX", "2"});
      round_now = round;
      const int delays = round / 2 % 8;
      if (round % 2 == 0) {
        writer.append({"EVAL", script, "1", "a", key_of(round), std::to_string(delays)});
      } else {
        for (int i = 0; i < delays; i++) writer.append({"LCS", "a", "b", "LEN"});
        writer.append({"PERSIST", key_of(round)});
        for (int i = 0; i < delays; i++) writer.answer();
      }
      was_prolonged.push_back(writer.answer().integer() == 1);
    }
    round_now = count;
  });
  int revived = 0;
  for (size_t i = 0; i < was_prolonged.size(); i++) revived += was_prolonged[i] && was_missed[i];
  CHECK(revived == 0);
}

}  // namespace
}  // namespace cobnut::test
