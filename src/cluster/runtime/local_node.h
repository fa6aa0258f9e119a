// Makes this server do what the cluster has decided: it serves these slots, follows that master or
// leads, and pauses writes for a manual failover. It also reports how far replication is.
#pragma once

#include <optional>

#include "cluster/runtime/fingerprints.h"
#include "cluster/runtime/shared_state.h"

namespace cobnut {
struct Server;
}

namespace cobnut::cluster {

class LocalNode {
 public:
  explicit LocalNode(Server& server) : server_(server) {}

  // A replica is one before it loads its data, so that it can go on with a partial sync.
  // REQUIRES: no loop runs yet.
  void take_role(const ClusterView* saved, const Options& options);

  // -- REQUIRES: all shards are held
  Result<input::Start> scan_keys() const;
  void note_keys(AdminRequest& request) const;  // sets its `has_keys`
  // The first makes this server a master. The second changes its slots, or makes it a replica.
  // `effects` records the changes of keys; nullptr: nobody reads them.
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
  std::optional<int64_t> link_was_up_ms_;  // to the present master
  size_t shard_with_key_ = 0;
  std::shared_ptr<const Fingerprints> fingerprints_;
  int64_t fingerprinted_ms_ = 0;
};

}  // namespace cobnut::cluster
