// Makes a request wait, before it runs, for values that are not in memory. A FetchGate asks the
// source of each such key. The request sleeps until these fetches have completed, and is then
// retried from its beginning. On that retry the gate finds the answers.
//
// An answer wakes only the requests that have joined its fetch (shard/signal.h). Times are
// monotonic. Owner: the thread that holds the shards of the request, and its loop between attempts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "executor/tier/read_ahead.h"
#include "shard/fetches.h"

namespace cobnut {

class ValueSource {
 public:
  // Queues the fetch, whose signal fires later on any thread. Returns an error text if it cannot be
  // queued, or else an empty string.
  virtual std::string submit(const FetchPointer& fetch) = 0;
  virtual int64_t timeout_ms() const = 0;  // how long a request waits for a fetch
  // Returns true if a request may use an answer whose row changed while it was being loaded.
  // Otherwise the request fetches again until its timeout.
  virtual bool lends_outdated() const { return true; }

 protected:
  ~ValueSource() = default;
};

// The state that a waiting request keeps from one attempt to the next.
struct FetchWait {
  int64_t began_ms = 0;               // when the wait began, or 0 if the request has not waited yet
  int64_t until_ms = 0;               // latest time at which the request is retried
  std::vector<FetchPointer> fetches;  // keeps the answers alive for the retry
  std::vector<SignalPointer> signals;  // the request is retried when all of these have fired
  ReadAhead cold;                      // keeps the loads from the tier alive for the retry
  int cold_waits = 0;                  // how often the request has waited for the tier

  // Returns a signal that has not fired yet, or nullptr if the wait is over.
  Signal* next_signal(int64_t now_ms);
  void forget_cold();
};

// Collects what one attempt of one request has to wait for.
class FetchGate {
 public:
  // `wait` is nullptr if the request cannot sleep where it runs. `role_epoch` is the current
  // ReplicationState::role_epoch.
  FetchGate(FetchWait* wait, uint64_t role_epoch);

  // The result of ask(). If it has neither an answer nor an error, the request must wait.
  struct Asked {
    FetchPointer answer;
    std::string error;
  };
  // Joins the key's running fetch, or starts one. REQUIRES: `fetches` belongs to the key's shard.
  Asked ask(ValueSource& source, Fetches& fetches, Bytes key, int64_t now_ms);

  // Adds a signal for the request to wait for. Returns false if the request has already waited for
  // `timeout_ms` in total, and must give up.
  bool wait_for(SignalPointer signal, int64_t timeout_ms, int64_t now_ms);
  // Like wait_for(), but waits at most until `until_ms`. This wait counts against no timeout.
  void wait_until(SignalPointer signal, int64_t until_ms);

  bool waits() const { return until_ms_ != INT64_MAX; }
  // How long the request has waited for this answer.
  int64_t waited_ms(const Fetch& answer, int64_t now_ms) const;
  // Stores in the FetchWait what the request waits for. REQUIRES: waits().
  void sleep(int64_t now_ms);

 private:
  bool has_waited() const { return wait_ != nullptr && wait_->began_ms != 0; }

  FetchWait* const wait_;
  const uint64_t role_epoch_;
  std::vector<FetchPointer> outdated_;  // outdated answers from earlier attempts
  std::vector<FetchPointer> fetches_;
  std::vector<SignalPointer> signals_;
  int64_t until_ms_ = INT64_MAX;
  bool stops_clock_ = false;
};

}  // namespace cobnut
