// The memory that queries, cursors and JSON paths use. It is no part of used_memory, so it evicts
// no key and refuses no write. Each user has a Charge, and enforces its own maximum.
//
//   1. A query grows only while the charges fit the limit. Otherwise it waits, and asks again.
//   2. The oldest query that waits is exempt until it ends. Its bytes then make nobody wait. So one
//      query always goes on, and a query that is larger than the limit still runs.
//   3. Parts of other nodes' queries have an exemption of their own. An exempt query may wait for
//      its parts, but a part waits for no query. So nodes never wait for each other in a circle.
//   4. A command that holds a shard does not wait (I2). Its bytes make queries wait.
//   5. Cursors make nobody wait, since their clients may never come back.
//
// Any thread. A charge counts whole steps of kStepBytes, so a small one touches nothing shared.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "base/mutex.h"

namespace cobnut {

class QueryBudget {
 public:
  static constexpr size_t kStepBytes = 64 << 10;

  enum class Kind : uint8_t { kQuery, kPart, kCommand, kCursors };

  // It gives its bytes back when it is destroyed. Owner: one thread at a time.
  class Charge {
   public:
    // `began` is a monotonic time, which tells the oldest query.
    Charge(QueryBudget& budget, Kind kind, int64_t began = 0)
        : budget_(budget), kind_(kind), began_(began) {}
    Charge(const Charge&) = delete;
    ~Charge() {
      if (bytes_ > 0 || waits_ || is_exempt_) budget_.remove(*this);
    }

    // The owner now has so many bytes in all. It never waits, and is never refused.
    void set(size_t bytes) {
      if (counted(bytes) != bytes_) budget_.resize(*this, counted(bytes), SIZE_MAX);
    }
    // False: nothing has changed, and the owner has to ask again later. It keeps its place among
    // those that wait until it succeeds or ends. REQUIRES: it is a query or a part.
    [[nodiscard]] bool try_set(size_t bytes, size_t limit) {
      return (counted(bytes) == bytes_ && !waits_) || budget_.resize(*this, counted(bytes), limit);
    }
    size_t bytes_covered() const { return bytes_ + kStepBytes - 1; }  // without a larger charge

   private:
    friend class QueryBudget;
    static size_t counted(size_t bytes) { return bytes - bytes % kStepBytes; }
    bool is_limited() const { return kind_ != Kind::kCursors && !is_exempt_; }

    QueryBudget& budget_;
    const Kind kind_;
    const int64_t began_;
    size_t bytes_ = 0;
    bool waits_ = false, is_exempt_ = false;
  };

  // The limit if no option sets one. `maxmemory` 0: there is none.
  static size_t default_limit(size_t maxmemory, size_t machine_bytes);

  struct Stats {
    uint64_t bytes = 0, bytes_peak = 0;  // sum of all charges, now and at its peak
    uint64_t cursor_bytes = 0;
    uint64_t waiting = 0, waits = 0;
  };
  Stats stats() const;
  void reset_stats();

 private:
  struct Queue {
    std::set<std::pair<int64_t, const Charge*>> waiting;  // by age; at most one for each client
    bool has_exempt = false;
  };

  bool resize(Charge& charge, size_t bytes, size_t limit);
  void remove(Charge& charge);
  bool try_exempt(Charge& charge) NEEDS(mutex_);
  void record(Charge& charge, size_t bytes) NEEDS(mutex_);
  Queue& queue_of(const Charge& charge) NEEDS(mutex_) {
    return charge.kind_ == Kind::kPart ? parts_ : queries_;
  }

  mutable Mutex mutex_;
  Queue queries_ GUARDED_BY(mutex_);
  Queue parts_ GUARDED_BY(mutex_);
  // Sum of the charges that can make queries wait.
  size_t limited_bytes_ GUARDED_BY(mutex_) = 0;
  Stats stats_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
