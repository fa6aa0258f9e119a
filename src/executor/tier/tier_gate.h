// Stands between admission and a command whose keys may be cold, so that no command needs to know
// of the tier.
//
//   open       finds the stubs whose values the request needs. It waits for them as for a store
//              (waits/fetch.h): it has not run, and is tried again from its beginning. After eight
//              waits it reads in place, so it cannot starve. So does a request that cannot wait.
//   swap_in   makes these entries whole.
//   the end    A value that the command has changed stays in memory. So does one that was read
//              recently, or for which memory is free. All others become stubs again.
//
// EXEC and scripts only open: they wait for the keys of their queue and for their KEYS, and keep
// the loads. Each command inside has a gate of its own, which finds those. KEYS that are too large
// together are not loaded, since the script may not need them. A script that waits for the disk
// keeps its shards, but its loop serves others.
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

// The usual case, in a few instructions: a request for one key that is not cold.
bool needs_no_tier(const Request& request, Keys& keys, const Server& server);

// Whether a write without kDenyOom needs memory all the same, because it promotes a cold value.
bool grows_by_promotion(const AdmissionRequest& attempt);

// For a request in a batch, which cannot wait there: adds the loads that it will need, while
// `ahead` stays below so many bytes.
void add_cold_values(const AdmissionRequest& attempt, size_t bytes_max, ReadAhead& ahead);

// Makes the request wait for wait.cold. REQUIRES: that is not empty.
void await_cold_values(FetchWait& wait);

class TierGate {
 public:
  // `wait`: nullptr if the request runs in a batch.
  TierGate(const AdmissionRequest& attempt, FetchWait* wait) : attempt_(attempt), wait_(wait) {}
  ~TierGate();
  TierGate(const TierGate&) = delete;
  TierGate& operator=(const TierGate&) = delete;

  enum class Verdict : uint8_t { kRuns, kWaits, kRefused };
  Verdict open();
  // Right before the command, since making room may demote its keys. False: it is refused.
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
    tier::Pin pin = {};  // keeps the record while the entry is no stub
    uint64_t address() const { return stub.address; }
  };

  void find_stubs(bool with_script_keys = true);
  bool refuse(Bytes error);
  bool fits_memory() const;
  bool take_faults_of_wait();
  bool may_wait() const;
  void sleep();
  std::function<void()> script_yield() const;  // empty outside of a script
  void read_in_place(const std::function<void()>& meanwhile = {});
  bool survives_faults(bool may_evict);
  bool promotes(const Cold& cold, MapNumber map, int64_t promoted_bytes);
  void make_up_for(const Cold& cold, MapNumber map);
  bool await_write_buffer();

  const AdmissionRequest& attempt_;
  FetchWait* const wait_;
  std::vector<Cold> cold_;
  bool needs_admission_ = false;  // a write may promote, and was not admitted as needing memory
  bool has_run_ = false;
  Bytes error_;
};

}  // namespace cobnut
