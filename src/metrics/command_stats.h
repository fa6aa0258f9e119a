// What is counted of each command on each loop: how often it ran, how long it took, how often it
// was refused or failed. Only the loop's thread writes, with plain relaxed stores; INFO and LATENCY
// HISTOGRAM add all loops up. Commands are named by the number that the command table gives to each
// row.
#pragma once

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "metrics/counters.h"
#include "metrics/duration_histogram.h"
#include "metrics/request_times.h"

namespace cobnut {

constexpr size_t kCommandsMax = 1024;  // rows of the command table, subcommands included

struct alignas(64) CommandStats {
  Counter calls;
  Counter nanoseconds;          // total duration of all calls
  Counter rejected;             // not run: arity, AUTH, memory ...
  Counter failed;               // run, and answered by an error
  DurationHistogram histogram;  // durations of the calls that were tracked
};

// Error replies by their code ("ERR", "WRONGTYPE"). Codes beyond kKindsMax are not told apart: they
// count in INFO's total_error_replies only.
class ErrorStats {
 public:
  static constexpr size_t kKindsMax = 128;
  static constexpr size_t kCodeMax = 32;  // bytes

  void add(Bytes code);
  void clear();
  template <typename F>
  void each(F f) const {  // f(code, count); any thread
    const size_t used = used_.load(std::memory_order_acquire);
    for (size_t i = 0; i < used; i++) {
      const Kind& kind = kinds_[i];
      if (kind.count.get() > 0) f(Bytes(kind.code, kind.size), kind.count.get());
    }
  }

 private:
  struct Kind {
    char code[kCodeMax];  // fixed once it is published by used_
    size_t size;
    Counter count;
  };
  std::array<Kind, kKindsMax> kinds_;
  std::atomic<size_t> used_{0};
};

// All of one loop. A command gets its CommandStats when the loop first meets it.
class alignas(64) LoopStats {
 public:
  ~LoopStats();

  // -- the loop's thread
  // So many calls, which took ns each. REQUIRES: ns <= DurationHistogram::kMostNs.
  [[gnu::always_inline]] void ran(size_t number, uint64_t ns, bool track, uint64_t calls = 1) {
    CommandStats& stats = command(number);
    calls_.add(calls);
    stats.calls.add(calls);
    stats.nanoseconds.add(ns * calls);
    if (track) stats.histogram.add(ns, calls);
  }
  [[gnu::always_inline]] CommandStats& command(size_t number) {
    CommandStats* const stats = commands_[number].load(std::memory_order_relaxed);
    return stats != nullptr ? *stats : add_command(number);
  }

  // -- any thread
  const CommandStats* find(size_t number) const { return commands_[number].load(); }
  // The numbers of the commands that find() finds.
  std::span<const uint16_t> used() const { return {used_.data(), used_count_.load()}; }
  uint64_t calls() const { return calls_.get(); }  // sum over all commands
  void clear();                                    // CONFIG RESETSTAT: may lose counts that race it

  ErrorStats errors;
  RequestTimes requests;

 private:
  [[gnu::cold, gnu::noinline]] CommandStats& add_command(size_t number);

  Counter calls_;
  std::atomic<size_t> used_count_{0};
  std::array<uint16_t, kCommandsMax> used_{};
  std::array<std::atomic<CommandStats*>, kCommandsMax> commands_{};  // it owns them
};

}  // namespace cobnut
