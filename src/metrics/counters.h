// Counters of one loop. Written by the loop's thread only, read by INFO from anywhere: a relaxed
// load and store, no locked instruction.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/error_kind.h"
#include "metrics/wait_kind.h"

namespace cobnut {

class Counter {
 public:
  // always_inline, because a call costs twice as much as the addition.
  [[gnu::always_inline]] void add(uint64_t n = 1) {
    value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
  }
  // Sets a value that can also shrink. The cache line stays clean if the value is unchanged.
  void set(uint64_t n) {
    if (get() != n) value_.store(n, std::memory_order_relaxed);
  }
  uint64_t get() const { return value_.load(std::memory_order_relaxed); }
  // For CONFIG RESETSTAT. It may lose a count that races it.
  void clear() { value_.store(0, std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

// What a loop has read in shards that it shared (keyspace/read_context.h). A shard counts the other
// reads itself, so each metric is a sum over loops and shards.
struct ReaderCounters {
  static constexpr size_t kMaps = 32;
  struct OfMap {
    Counter hits, misses;

    void clear() {
      hits.clear();
      misses.clear();
    }
  };

  Counter hits, misses;
  std::array<OfMap, kMaps> of_maps;  // by the number of the map
};

struct alignas(64) LoopCounters {
  Counter connections_received;
  Counter connections_rejected;
  Counter commands_queued;      // went into a busy shard's queue
  Counter transactions_queued;  // went through the sequencer
  Counter errors;               // error replies
  Counter net_input_bytes;
  Counter net_output_bytes;
  Counter reads;   // reads from sockets
  Counter writes;  // writes to sockets
  Counter turns;
  Counter batches;
  Counter query_buffer_limit_disconnections;
  Counter output_buffer_limit_disconnections;
  Counter accepts_failed;
  Counter connections_moved;  // to another loop
  // defragmentation (executor/background/defrag_pace.h)
  Counter defrag_us;        // time spent on defragmentation
  Counter defrag_percent;   // share of the loop's time that it may take now; 0 if nothing is due
  Counter defrag_since_ms;  // monotonic time at which it became due; 0 if it is not due
  ReaderCounters readers;
  Counter proven_script_calls;
  Counter unproven_script_calls;  // functions too

  // What clients experience, for the console (http/diagnosis/client_watch.h).
  std::array<Counter, kErrorKinds> errors_by_kind;  // refused connections too; never cleared
  std::array<Counter, kWaitKinds> long_waits;       // as of the last census
  Counter tick_due_ms;  // monotonic: the loop's next tick; 0: it has had none yet

  void count_error(ErrorKind kind) { errors_by_kind[static_cast<size_t>(kind)].add(); }
};

}  // namespace cobnut
