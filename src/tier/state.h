// What the parts of a tier tell each other and the operator. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace cobnut::tier {

// Whether values can go down.
enum class Room : uint8_t {
  kYes,
  kSoon,  // the disk, the collector or a flush is behind. Writers wait, and nothing is evicted
  kNo,    // the tier is full, or kSoon has lasted for the timeout
};

// Some bytes of the file.
struct Extent {
  uint64_t address = 0;
  uint32_t bytes = 0;
  std::optional<uint32_t> checksum;
};

// DEBUG TIER: each command demotes its keys, whatever their map and their size.
enum class Forced : uint8_t {
  kNo,
  kAlways,
  kInPlace,  // and no request waits at the gate
};

struct Tunables {
  // Time limit for a read, for a write, and for the wait for room.
  std::atomic<int64_t> timeout_ms{5000};
  std::atomic<Forced> forced{Forced::kNo};
};

// The last part of the timeout of a read or a write is its grace. It counts from the moment when
// a thread finds the transfer late, because the whole process may have been suspended until then.
constexpr int64_t grace_of(int64_t timeout) { return timeout / 5; }

struct alignas(64) IoCounters {
  // These count reads of values. The time runs from the submission until the answer is taken.
  std::atomic<uint64_t> reads{0}, read_bytes{0}, read_us{0};
  std::atomic<uint64_t> reads_in_place{0};
  std::atomic<uint64_t> written_bytes{0};  // with padding, and with the collector's copies
  std::atomic<uint64_t> copied_bytes{0};
  std::atomic<uint64_t> read_errors{0}, read_timeouts{0}, write_errors{0};

  void reset() {
    for (std::atomic<uint64_t>* each :
         {&reads, &read_bytes, &read_us, &reads_in_place, &written_bytes, &copied_bytes,
          &read_errors, &read_timeouts, &write_errors})
      each->store(0);
  }
};

}  // namespace cobnut::tier
