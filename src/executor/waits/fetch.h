// How a request waits for values that are not in memory. It has not run. A FetchGate asks the
// source of each such key, the request sleeps until these fetches have fired, and it is tried again
// from its beginning. Then the gate finds the answers.
//
// Only the requests that have joined a fetch are woken by its answer (shard/signal.h). Times are
// monotonic. Owner: the thread that holds the shards of the request, and in between its loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "executor/tier/read_ahead.h"
#include "shard/fetches.h"

namespace cobnut {

class ValueSource {
 public:
  // Queues the fetch, and fires it some time on any thread. Returns why it cannot; empty: it will.
  virtual std::string submit(const FetchPointer& fetch) = 0;
  virtual int64_t timeout_ms() const = 0;               // how long a request waits
  virtual bool lends_outdated() const { return true; }  // else a request asks until its timeout

 protected:
  ~ValueSource() = default;
};

// What a request keeps from one try to the next.
struct FetchWait {
  int64_t began_ms = 0;                // 0: the request has not waited yet
  int64_t until_ms = 0;                // when it is tried again at the latest
  std::vector<FetchPointer> fetches;   // it keeps their answers
  std::vector<SignalPointer> signals;  // it is tried again when all have fired
  ReadAhead cold;                      // it keeps these loads from the tier
  int cold_waits = 0;                  // how often it has waited for some

  // nullptr: the wait is over.
  Signal* next_signal(int64_t now_ms);
  void forget_cold();
};

// For one try of one request.
class FetchGate {
 public:
  // `wait`: nullptr if the request cannot sleep where it is. `role_epoch`:
  // ReplicationState::role_epoch.
  FetchGate(FetchWait* wait, uint64_t role_epoch);

  // Neither an answer nor an error: the request waits.
  struct Asked {
    FetchPointer answer;
    std::string error;
  };
  // Joins the fetch of the key, or begins one. REQUIRES: `fetches` are those of the key's shard.
  Asked ask(ValueSource& source, Fetches& fetches, Bytes key, int64_t now_ms);

  // The request waits for this too. False: it has waited for `timeout_ms` in all, and gives up.
  bool wait_for(SignalPointer signal, int64_t timeout_ms, int64_t now_ms);
  // The same until a time. It does not count against any timeout.
  void wait_until(SignalPointer signal, int64_t until_ms);

  bool waits() const { return until_ms_ != INT64_MAX; }
  // How long the request has waited for this answer.
  int64_t waited_ms(const Fetch& answer, int64_t now_ms) const;
  // Notes in the FetchWait what the request waits for. REQUIRES: waits().
  void sleep(int64_t now_ms);

 private:
  bool has_waited() const { return wait_ != nullptr && wait_->began_ms != 0; }
  std::vector<FetchPointer> outdated_answers(Bytes key) const;

  FetchWait* const wait_;
  const uint64_t role_epoch_;
  std::vector<FetchPointer> outdated_;  // from earlier tries
  std::vector<FetchPointer> fetches_;
  std::vector<SignalPointer> signals_;
  int64_t until_ms_ = INT64_MAX;
  bool stops_clock_ = false;
};

}  // namespace cobnut
