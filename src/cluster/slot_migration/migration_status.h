// The status of this node's slot migrations, for other threads. The slot migrator's thread writes
// it, except that any thread may add a migration. Any thread reads.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "server_state/slot_migrations.h"

namespace cobnut::cluster {

class MigrationStatus {
 public:
  static constexpr size_t kActiveMax = 256;
  static constexpr size_t kEndedMax = 1000;  // older ones are forgotten

  struct Entry {
    MigrationStats stats;
    SlotSet slots;
    bool is_cancelled = false;  // the migration has yet to act on it
  };
  // Adds all or none: no slot may be in two active migrations of one direction.
  Status add(const std::vector<Entry>& entries);
  Status has_room_for(const Entry& entry) const;
  // These two do nothing when the migration has ended.
  void set_state(const std::string& name, Bytes state);
  void end(const std::string& name, MigrationStats::End end, const std::string& message);
  void acknowledge(const std::string& name);

  bool cancel_exports();  // false: none is active
  bool take_cancel(const std::string& name);

  size_t active() const;
  std::optional<MigrationStats> last_export() const;
  std::vector<MigrationStats> all() const;

 private:
  Entry* find(const std::string& name) NEEDS(mutex_);
  Status fits(const Entry& entry) const NEEDS(mutex_);

  mutable Mutex mutex_;
  std::vector<Entry> active_ GUARDED_BY(mutex_);         // the newest last
  std::deque<MigrationStats> ended_ GUARDED_BY(mutex_);  // the newest first
};

}  // namespace cobnut::cluster
