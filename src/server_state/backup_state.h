// Which replies may leave on a master with backups (I28), and what INFO tells of the backups.
// cluster/runtime/local_copy.h changes it. Any thread.
//
// A position is one of the stream of changes, as in append_only_log.h. So a reply has one position
// to wait for, on the disk and on the backups.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "server_state/append_only_log.h"

namespace cobnut {

struct BackupStats {
  struct Copy {
    std::string id;
    uint64_t behind_bytes = 0;
    bool operator==(const Copy&) const = default;
  };
  std::vector<Copy> copies;            // on a master: its replicas that are Cobnut nodes
  uint64_t backups_missing = 0;        // on a master: copies that the options want, and it lacks
  uint64_t other_backup_counts = 0;    // nodes whose backup-count differs from this one's
  std::string roster;                  // ids between commas; lists between semicolons
  uint64_t floor = 0;                  // on a master: the backups that it keeps waiting for
  bool is_alone = false;               // a master acknowledges writes that no backup has
  bool is_settled = false;             // one list, which its copies and most witnesses have
  bool is_whole = true;                // this node has all that it has ever acknowledged
  std::vector<std::string> waits_for;  // the nodes without which this node's election cannot end
  bool operator==(const BackupStats&) const = default;
};

class BackupState {
 public:
  explicit BackupState(const AppendOnlyLogState& aof) : aof_(aof) {}

  enum class Fate : uint8_t {
    kLeaves,
    kWaits,
    kInDoubt,   // the backups may never get it: the client is told so
    kUnbacked,  // the same, but it leaves: fail-on-indeterminate no
  };
  // What happens to a reply that shows the changes up to this position.
  Fate fate_of(uint64_t position) const {
    const bool waits = gates_replies.load();  // first: it ends after the doubt has begun
    if (position > doubt_after.load() && position <= doubt_until.load()) return Fate::kInDoubt;
    return waits && position > answered.load() ? unanswered.load() : Fate::kLeaves;
  }
  // Whether the backups have it and, with appendfsync always, the disk.
  bool is_answered(uint64_t position) const {
    return fate_of(position) == Fate::kLeaves && !aof_.must_wait(position);
  }
  // Whether replies wait for anything. Then each shard knows the position of its last change.
  bool replies_wait() const { return gates_replies.load() || aof_.gates_replies.load(); }

  BackupStats stats() const {
    const MutexLock lock(mutex_);
    return stats_;
  }
  void set_stats(const BackupStats& stats) {
    const MutexLock lock(mutex_);
    stats_ = stats;
  }

  std::atomic<bool> gates_replies{false};      // replies wait for backups
  std::atomic<bool> has_pop_needs{false};      // some shard may have Shard::pop_needs
  std::atomic<uint64_t> answered{0};           // the position up to which enough copies have all
  std::atomic<Fate> unanswered{Fate::kWaits};  // the fate of what comes after it
  // The positions that were not answered when this node stopped being a master.
  std::atomic<uint64_t> doubt_after{0}, doubt_until{0};
  std::atomic<bool> fails_on_indeterminate{true};  // the option; else a fate may be kUnbacked
  std::atomic<uint64_t> replies_without_backup{0};
  // Monotonic. From then on the stores get changes that the backups lack, because the server stops
  // without a log (O5).
  std::atomic<int64_t> stores_wait_until_ms{INT64_MAX};

 private:
  const AppendOnlyLogState& aof_;
  mutable Mutex mutex_;
  BackupStats stats_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
