// nodes.conf on disk. After a crash the file has its old content or its new one, never a mixture.
// A lock on a second file keeps two nodes from sharing one id. The file stays in the directory of
// the start, also after CONFIG SET dir.
//
// Owner: the main thread at the start, then the bus thread.
#pragma once

#include <optional>
#include <string>

#include "base/descriptor.h"
#include "base/result.h"
#include "server_state/cluster_view.h"

namespace cobnut::cluster {

class NodesFile {
 public:
  explicit NodesFile(const std::string& path);

  // Takes the lock, and reads the file. Nothing: it is missing or empty, so the node is new.
  Result<std::optional<ClusterView>> open();
  // Returns when the disk has it.
  Status save(const ClusterView& view) const;

 private:
  Status lock();

  const std::string path_;  // absolute
  Descriptor lock_;
};

// For a start with cluster-enabled no. An error: the file says that this server is one of several
// nodes with slots. Writes to it would be lost when it returns to them.
Status check_start_outside_cluster(const std::string& path);

}  // namespace cobnut::cluster
