// The locations of keys in the append-only log (log_location.h). Nothing here runs while the log is
// off.
#include "keyspace/keyspace_parts.h"

namespace cobnut {

void Keyspace::keep_locations(bool keeps) {
  has_locations_ = keeps;
  parts_->entries.make_room_for_locations(keeps);
  look_for_listeners();
}

// A2. The key may be gone already, or be new and have no location.
void Keyspace::note_change_of_location(const Mutation& mutation) {
  if (mutation.made) return;
  if (const Found found = stored(mutation.db, mutation.key))
    found.entry->set_location(found->location().changed());
}

// Without memory for a larger block, the key stays without a location (A3).
void Keyspace::set_location(int db, Found& found, LogLocation location) {
  if (!found->has_room_for_location()) {
    Table& t = *table(db);
    t.charge();
    const Reweigh reweigh(*this, t, found);
    const Handle old = t.handle_of(found);
    const Handle now = parts_->entries.with_room_for_location(old);
    if (now != kNoHandle && now != old) t.replace(&found, now);
  }
  found.entry->set_location(location);
}

}  // namespace cobnut
