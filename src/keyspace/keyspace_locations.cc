// The places of keys in the append-only log (log_location.h). Nothing here runs while the log is
// off.
#include "keyspace/keyspace_parts.h"

namespace cobnut {

void Keyspace::keep_places(bool keeps) {
  has_places_ = keeps;
  parts_->entries.make_room_for_places(keeps);
  look_for_listeners();
}

// A2. The key may be gone already, or be new and have no place.
void Keyspace::note_change_of_place(const Mutation& mutation) {
  if (mutation.made) return;
  if (const Found found = stored(mutation.db, mutation.key))
    found.entry->set_place(found->place().changed());
}

// Without memory for a larger block, the key stays without a place (A3).
void Keyspace::place(int db, Found& found, LogPlace place) {
  if (!found->has_room_for_place()) {
    Table& t = *table(db);
    t.charge();
    const Reweigh reweigh(*this, t, found);
    const Handle old = t.handle_of(found);
    const Handle now = parts_->entries.with_room_for_place(old);
    if (now != kNoHandle && now != old) t.replace(&found, now);
  }
  found.entry->set_place(place);
}

}  // namespace cobnut
