// LocalNode makes this server do what the cluster has decided: serve certain slots, be a master or
// follow one, and pause writes for a manual failover. It also reports the state of replication to
// the bus.
#pragma once

#include <optional>

#include "cluster/runtime/shared_state.h"

namespace cobnut {
struct Server;
}

namespace cobnut::cluster {

// Maps a name for the operator, such as "users", to a checksum. Names consist of a-z, 0-9 and
// dashes.
using Fingerprints = std::map<std::string, uint64_t>;

class LocalNode {
 public:
  explicit LocalNode(Server& server) : server_(server) {}

  // Makes a replica follow its master before it loads its data, so that it can continue with a
  // partial sync. REQUIRES: no loop runs yet.
  void take_role(const ClusterView* saved, const Options& options);

  // -- REQUIRES: all shards are held
  Result<input::Start> scan_keys() const;
  void note_keys(AdminRequest& request) const;  // fills in the request's `has_keys`
  // A change is applied in two halves. begin_change() makes this server a master, and drops its
  // data if it leaves its replica set. end_change() changes its slots, and makes it a replica.
  // `effects` records the changes of keys, or is nullptr if nobody reads them.
  void begin_change(const LocalChange& change, Effects* effects);
  void end_change(const LocalChange& change, Effects* effects);
  void pause_writes(bool pauses);

  // -- the bus thread
  input::Tick info(int64_t now_ms);

 private:
  std::shared_ptr<const Fingerprints> fingerprints(int64_t now_ms);

  Server& server_;

  // -- the bus thread
  uint64_t role_epoch_ = 0;
  std::optional<int64_t> link_was_up_ms_;  // when the link to the current master was last up
  size_t shard_with_key_ = 0;
  std::shared_ptr<const Fingerprints> fingerprints_;
  int64_t fingerprinted_ms_ = 0;
  uint64_t fingerprinted_settings_ = 0;  // SettingsState::fingerprint at that time
};

}  // namespace cobnut::cluster
