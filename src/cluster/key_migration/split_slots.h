// A slot is split if CLUSTER SETSLOT STABLE has closed it while the other node of its migration
// still has keys of it. `redis-cli --cluster fix` does that, and only then moves those keys.
//
// Meanwhile the owner must not take an absent key for one that does not exist (I62). So the slot
// stays kMigrating for the shards, although it is not open in the view, and such a key gets
// TRYAGAIN. The thread of KeyMigrator asks the other node until that has no key left.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/result.h"
#include "cluster/key_migration/slot_control.h"
#include "io/connect.h"
#include "peer/login.h"
#include "server_state/cluster_view.h"

namespace cobnut {

class SplitSlots {
 public:
  SplitSlots(Server& server, std::function<bool()> gives_up)
      : server_(server), gives_up_(std::move(gives_up)) {}

  // Call it before the bus gets the request. It returns true if a look is due now.
  // REQUIRES: a loop calls it, and holds all shards.
  bool note(const admin_request::SetSlot& request);

  // -- the migrator's thread
  int64_t due_ms();  // the monotonic time of the next look, or INT64_MAX
  void look();       // It looks at the slot that is due first. REQUIRES: there is one.

 private:
  struct Split {
    uint64_t serial;
    std::string peer;  // the other node's id; empty: the operator has given up its keys
    ConnectOptions to;
    Login login;
    int64_t began_ms, due_ms = 0;
    bool has_found_keys = false;
  };

  Result<bool> peer_has_keys(uint16_t slot, Split split);
  bool is_open(uint16_t slot) const;
  void end(uint16_t slot, uint64_t serial);

  Server& server_;
  const std::function<bool()> gives_up_;
  Mutex mutex_;
  std::map<uint16_t, Split> splits_ GUARDED_BY(mutex_);
  uint64_t last_serial_ GUARDED_BY(mutex_) = 0;
};

// Keeps the split slots among these changes from becoming kServed. REQUIRES: all shards are held.
void amend_split_slots(const Server& server, std::span<SlotChange> changes);

}  // namespace cobnut
