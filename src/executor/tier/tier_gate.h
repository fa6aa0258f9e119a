// Runs between admission and a command whose keys may be cold, so that no command needs to know of
// the tier. It has three steps:
//
//   open()      Finds the stubs whose values the request needs. The request waits for them as for a
//               store (waits/fetch.h), and is then retried from its beginning. After eight waits it
//               reads synchronously, so it cannot starve. So does a request that cannot wait.
//   swap_in()   Replaces these stubs with their values.
//   destructor  Keeps a value in memory if the command has changed it, if it was read recently, or
//               if memory is free. All other values become stubs again.
//
// EXEC and scripts only call open(). They wait for the keys of their queue and for their KEYS, and
// keep the loaded values. Each command inside has its own gate, which finds those values. KEYS that
// are too large together are not loaded, since the script may not need them. A script that waits
// for the disk keeps its shards, but its loop serves other clients.
//
// Owner: the thread that holds the shards of the request.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/waits/fetch.h"
#include "tier/segments.h"

namespace cobnut {

// Fast path that returns true if the request can skip the TierGate. The usual case is a request for
// one key that is not cold.
bool needs_no_tier(const Request& request, Keys& keys, const Server& server);

// Returns true if a write without kDenyOom still needs memory, because it promotes a cold value.
bool grows_by_promotion(const AdmissionRequest& attempt);

// Adds the cold values that a request will need to `ahead`, as long as that stays below
// `bytes_max`. It is for requests in a batch, which cannot wait there.
void add_cold_values(const AdmissionRequest& attempt, size_t bytes_max, ReadAhead& ahead);

// Makes the request wait for the loads in wait.cold. REQUIRES: wait.cold is not empty.
void await_cold_values(FetchWait& wait);

class TierGate {
 public:
  // `wait` is nullptr if the request runs in a batch.
  TierGate(const AdmissionRequest& attempt, FetchWait* wait) : attempt_(attempt), wait_(wait) {}
  ~TierGate();
  TierGate(const TierGate&) = delete;
  TierGate& operator=(const TierGate&) = delete;

  enum class Verdict : uint8_t { kRuns, kWaits, kRefused };
  Verdict open();
  // Puts the loaded values into their entries. Call it right before the command, because making
  // room may demote its keys. Returns false if the request is refused.
  bool swap_in();
  Bytes error() const { return error_; }

 private:
  struct Cold {
    std::shared_ptr<tier::ValueLoad> load;
    Key key;
    int db;
    tier::Stub stub;
    Type type;
    bool is_up = false;
    tier::Pin pin = {};  // keeps the record on disk while the value is swapped in
    uint64_t address() const { return stub.address; }
  };

  void find_stubs(bool with_script_keys = true);
  bool refuse(Bytes error);
  bool fits_memory() const;
  bool take_faults_of_wait();
  bool may_wait() const;
  void sleep();
  std::function<void()> script_yield() const;  // returns an empty function outside of a script
  void read_in_place(const std::function<void()>& meanwhile = {});
  bool survives_faults(bool may_evict);
  bool promotes(const Cold& cold, MapNumber map, int64_t promoted_bytes);
  void make_up_for(const Cold& cold, MapNumber map);
  bool await_write_buffer();

  const AdmissionRequest& attempt_;
  FetchWait* const wait_;
  std::vector<Cold> cold_;
  // True if a write without kDenyOom may promote a value, so maxmemory must still be checked.
  bool needs_admission_ = false;
  bool has_run_ = false;
  Bytes error_;
};

}  // namespace cobnut
