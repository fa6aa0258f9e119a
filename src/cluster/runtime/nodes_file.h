// NodesFile reads and writes nodes.conf. After a crash the file has its old content or its new one,
// never a mixture. A lock on a second file keeps two nodes from sharing one id. The file stays in
// the directory that was current at the start, even after CONFIG SET dir.
//
// The main thread uses it at the start, and the bus thread afterwards.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "base/descriptor.h"
#include "base/result.h"
#include "server_state/cluster_view.h"

namespace cobnut::cluster {

class NodesFile {
 public:
  explicit NodesFile(const std::string& path);

  // Takes the lock and reads the file. Returns nullopt if it is missing or empty, so the node is
  // new.
  Result<std::optional<ClusterView>> open();
  // Keeps some space on the disk from now on, so that this node can still vote when the disk is
  // full. The space lies in the lock's file.
  void keep_reserve() { keeps_reserve_ = true; }
  // Replaces the file, and returns when the new content is synced to disk.
  Status save(const ClusterView& view) const;
  // Tries what a save needs, but changes only the lock's file. Any thread may call it.
  bool could_save() const;

 private:
  Status lock();
  void fill_reserve() const;
  bool release_reserve(size_t bytes) const;

  const std::string path_;  // absolute
  Descriptor lock_;
  bool keeps_reserve_ = false;
};

// SaveProbe finds out every five seconds whether nodes.conf could be saved. Without it, a member
// whose disk has failed would look fit until an election needs its vote. Each attempt has a thread
// of its own, because the disk may hang. Owner: the bus thread.
class SaveProbe {
 public:
  // Call it in each tick. Returns true if the last attempt has failed, or the present one hangs.
  bool fails(const std::shared_ptr<const NodesFile>& file, int64_t now_ms);

 private:
  struct Attempt {
    std::atomic<bool> runs{false}, has_failed{false};
  };

  const std::shared_ptr<Attempt> attempt_ = std::make_shared<Attempt>();
  int64_t began_ms_ = 0;
};

// Checks a start with cluster-enabled no. Returns an error if the file says that this server
// belongs to a failover group, or to a cluster of several nodes with slots. Writes to it would be
// lost when it rejoins them.
Status check_start_outside_cluster(const std::string& path);

}  // namespace cobnut::cluster
