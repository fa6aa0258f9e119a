// Cobnut before 0.3.0 lacks JSON documents and Bloom filters, and would lose them without an error:
// as a replica it skips their commands and acknowledges them, and at a start it may skip their
// records. So such a key and such a server never meet (I38):
//
//   - The caller that stores such a key calls note_key() first. From then on the log has format 5,
//     and an older replica gets no further byte of the stream.
//   - A master refuses the first such key while an older replica is connected. That keeps the
//     backups of a cluster whose upgrade is under way.
//
// Any thread.
#pragma once

#include <atomic>

#include "base/bytes.h"
#include "server_state/replication.h"

namespace cobnut {

class ModuleKeys {
 public:
  static constexpr Bytes kRefusal =
      "ERR a replica lacks JSON and Bloom filters: upgrade it to Cobnut 0.3.0 or later first";

  explicit ModuleKeys(const ReplicationState& replication) : replication_(replication) {}

  void note_key() {
    if (!were_made()) were_made_.store(true);
  }
  bool were_made() const { return were_made_.load(); }  // since the start of the process

  void set_older_replica(bool is_connected) {
    if (has_older_replica_.load() != is_connected) has_older_replica_.store(is_connected);
  }
  // A replica must apply whatever its master sends.
  bool are_refused() const {
    return has_older_replica_.load() && !were_made() && !replication_.is_replica.load();
  }

 private:
  const ReplicationState& replication_;
  std::atomic<bool> were_made_{false};
  std::atomic<bool> has_older_replica_{false};
};

}  // namespace cobnut
