#include "cluster/slot_migration/leftovers.h"

#include <utility>

#include "base/assert.h"

namespace cobnut::cluster {

bool Leftovers::clean_up(const std::vector<MigrationRecord>& records) {
  std::map<std::string, uint64_t> before = std::exchange(seen_at_, {});
  bool has_more = false;
  for (const MigrationRecord& record : records) {
    if (record.kind != MigrationRecord::Kind::kTaken) {
      has_more |= !drop(record);
      continue;
    }
    const uint64_t position = before.try_emplace(record.name, host_.position()).first->second;
    seen_at_[record.name] = position;
    if (host_.is_answered(position)) finish(record);
  }
  return has_more;
}

// A kTaken record shows that the source has granted the slots, so they are claimed without another
// grant. The record is erased when the SlotRecord holds the slots. A replica of an older version
// needs the record until the source has stopped asking.
void Leftovers::finish(const MigrationRecord& taken) const {
  const SlotRecord slots = host_.slot_record();
  const bool is_held = (slots.held & taken.slots).any();
  const bool is_settled = is_held && (slots_in(slots.arrived) & taken.slots).none();
  const bool stays = !is_settled && has_older_replica(*host_.view());
  if (is_held && stays) return;
  host_.write(host_.role_epoch(), [&] {
    if (!is_held)
      host_.administer({admin_request::MigrateSlots::Step::kTake, ranges_of(taken.slots),
                        taken.peer_replica_set});
    if (!stays) host_.erase(taken);
  });
}

// Drops some keys of the record's slots, and erases the record after the last. Returns false if
// keys are left.
bool Leftovers::drop(const MigrationRecord& record) const {
  // Keys are dropped only after a failed migration, or when another master has the slots (I25).
  ASSERT(record.kind == MigrationRecord::Kind::kArriving ||
         record.kind == MigrationRecord::Kind::kDropped);
  bool is_done = true;  // stays true if writes are paused, since a quick retry would not help
  host_.write(host_.role_epoch(), [&] {
    SlotSet slots = host_.in_state(record.slots, SlotState::kElsewhere) & ~host_.slot_record().held;
    for (const MigrationRecord& other : host_.records()) {
      if (other.name != record.name && other.kind != MigrationRecord::Kind::kDropped)
        slots &= ~other.slots;
    }
    is_done = host_.drop_keys(slots);
    if (is_done) host_.erase(record);
  });
  return is_done;
}

}  // namespace cobnut::cluster
