// MigrationStatus lists this node's active and recent slot migrations, for commands and for the
// bus. Any thread may read it, add a migration or cancel one. Only the slot migrator's thread
// updates and ends the entries.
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
    // A cancellation was requested, and the migration has not seen it yet.
    bool is_cancelled = false;
  };
  // Adds all entries or none. It fails if a slot would be in two active migrations of one
  // direction, if a name is taken, or above kActiveMax.
  Status add(const std::vector<Entry>& entries);
  Status has_room_for(const Entry& entry) const;
  // These three do nothing if the migration has already ended.
  void set_state(const std::string& name, Bytes state);
  void end(const std::string& name, MigrationStats::End end, const std::string& message);
  void acknowledge(const std::string& name);

  bool cancel_exports();  // asks all exports to cancel; returns false if none is active
  // Returns whether this migration was asked to cancel, and clears that request.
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
