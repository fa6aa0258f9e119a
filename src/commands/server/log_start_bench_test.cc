// How long a start takes: COBNUT_LOG_KEYS=5000000 build/commands_test -tc="log start bench*" -ns
#include <doctest/doctest.h>

#include <cstdlib>
#include <ctime>

#include "base/clock.h"
#include "commands/testing/test_server.h"
#include "persist/aof/replay/log_start.h"
#include "persist/testing/test_log.h"

namespace cobnut::testing {
namespace {

struct IdleMailbox final : Mailbox {
  void wake() override {}
};

int64_t processor_ms() {  // that this process has used
  return static_cast<int64_t>(std::clock()) / (CLOCKS_PER_SEC / 1000);
}

// As clients write it: a frame for 8 SETs, in files of 8 MiB.
void write_log(const std::string& directory, uint64_t keys) {
  using namespace aof;
  constexpr size_t kFileBytes = 8 << 20;
  const std::string value(200, 'v');
  std::string file, records;
  uint32_t number = 0;
  for (uint64_t i = 0; i < keys; i++) {
    if (file.empty()) file = encode(FileHeader{.number = ++number, .log_id = 7, .salt = 1});
    const std::string key = "key:" + std::to_string(i * 7919 % keys);
    const Bytes argv[] = {"SET", key, value};
    append_record(records, {.flags = Record::kMade, .argv = argv});
    if (i % 8 != 7 && i + 1 < keys) continue;
    const FrameHeader header{
        .bytes = records.size(), .records_sum = sum_of(records), .now_ms = 1'700'000'000'000};
    file += encode(header, 1, file.size()) + records;
    records.clear();
    if (file.size() < kFileBytes && i + 1 < keys) continue;
    aof::testing::write_file(directory + "/" + file_name(number), file);
    file.clear();
  }
}

}  // namespace

TEST_CASE("log start bench" * doctest::skip()) {
  const char* const asked = std::getenv("COBNUT_LOG_KEYS");
  const uint64_t keys = asked == nullptr ? 100'000 : std::strtoull(asked, nullptr, 10);
  const aof::testing::TestLog log;
  write_log(log.directory, keys);
  IdleMailbox mailbox;
  TestServer server(16);
  server.server.loops.push_back(&mailbox);
  for (Shard* shard : server.server.shards) shard->lock.unlock(mailbox);
  const int64_t began_ms = monotonic_clock_ms(), began_cpu_ms = processor_ms();
  auto begun = aof::load_log(server.server, log.directory);
  const int64_t took_ms = monotonic_clock_ms() - began_ms;
  const int64_t took_cpu_ms = processor_ms() - began_cpu_ms;
  for (Shard* shard : server.server.shards) REQUIRE(shard->lock.try_lock());
  REQUIRE_MESSAGE(begun.ok(), begun.error());
  CHECK(server.run("dbsize") == ":" + std::to_string(keys));
  MESSAGE(keys << " keys, " << begun->live_bytes << " bytes, " << took_ms << " ms, " << took_cpu_ms
               << " ms of all processors");
}

}  // namespace cobnut::testing
