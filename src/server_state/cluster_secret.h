// ClusterSecret holds the secrets of cluster-secret-file, and follows the changes of that file. It
// keeps only keys that are derived from them. Any thread.
//
// Nodes prove a key on the bus (cluster/runtime/bus_login.h) and for replication (node_login.h). A
// login succeeds if the two sides share any key, so the order of the lines does not matter.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

constexpr Bytes kPeerLacksSecret =
    "that node has no cluster-secret-file. Give it one, or set cluster-require-secret no here "
    "until all nodes have it";

class ClusterSecret {
 public:
  // Call it at the start and after CONFIG SET. After an error the old keys stay in force.
  Status follow(const Options& options);
  void tick();  // Reads the file again, once a second.

  std::vector<std::string> keys() const;  // It is empty if this node has no secret.
  bool is_required() const { return is_required_.load(); }

  // These count the logins of other nodes that this one has refused, and its own that others have
  // refused, whether by a secret or by a password.
  std::atomic<uint64_t> logins_refused{0}, logins_failed{0};

 private:
  Status load() NEEDS(file_mutex_);

  std::atomic<bool> is_required_{false};

  Mutex file_mutex_;  // It is held while the file is read, so no login waits for the disk.
  std::string path_ GUARDED_BY(file_mutex_);
  std::string logged_error_ GUARDED_BY(file_mutex_);
  int64_t read_ms_ GUARDED_BY(file_mutex_) = 0;

  mutable Mutex mutex_;
  std::vector<std::string> keys_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
