// How long the requests of one loop took from their arrival to their reply, and what they waited
// for meanwhile. executor/stats/request_clock.h measures that. Only the loop's thread writes, and
// any thread may add the loops up.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "metrics/counters.h"
#include "metrics/duration_histogram.h"
#include "metrics/wait_kind.h"

namespace cobnut {

// A time, split by what was waited for.
struct TimeParts {
  std::array<uint64_t, kWaitKinds> values{};

  uint64_t& operator[](WaitKind kind) { return values[static_cast<size_t>(kind)]; }
  uint64_t operator[](WaitKind kind) const { return values[static_cast<size_t>(kind)]; }
  uint64_t total() const;
  WaitKind largest() const;
  TimeParts since(const TimeParts& earlier) const;  // A part that has shrunk becomes 0.
};

// The parts are summed apart for bands of durations. Otherwise millions of quick requests would
// hide what a few slow ones have waited for. These are the shortest durations of the bands.
constexpr std::array<uint64_t, 4> kBandStartsMs = {0, 1, 10, 100};
constexpr uint64_t kSlowRequestMs = kBandStartsMs.back();

class RequestTimes {
 public:
  // Counts so many requests, each of which took these nanoseconds.
  void add(const TimeParts& ns, uint64_t requests);
  // Counts the requests of a turn in the first band. One was executing at a time, while the others
  // waited for their thread. REQUIRES: requests > 0.
  void add_quick_turn(uint64_t ns, uint64_t requests) {
    histogram_.add(ns, requests);
    Band& band = bands_.front();
    band.requests.add(requests);
    band.ns[static_cast<size_t>(WaitKind::kExecution)].add(ns);
    band.ns[static_cast<size_t>(WaitKind::kThread)].add(ns * (requests - 1));
  }
  void clear();  // CONFIG RESETSTAT: may lose counts that race it

 private:
  friend struct RequestTotals;
  struct Band {
    Counter requests;
    std::array<Counter, kWaitKinds> ns;
  };

  std::array<Band, kBandStartsMs.size()> bands_;
  DurationHistogram histogram_;
};

// The sum of some loops, to read from.
struct RequestTotals {
  struct Band {
    uint64_t requests = 0;
    TimeParts us;
  };

  void add(const RequestTimes& loop);
  Band all() const;
  const Band& slow() const { return bands.back(); }

  std::array<Band, kBandStartsMs.size()> bands;
  DurationCounts durations;
};

}  // namespace cobnut
