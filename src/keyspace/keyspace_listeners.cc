// What listeners hear before a change is complete (mutation.h), and who hears of a miss.
#include "keyspace/keyspace_parts.h"

namespace cobnut {

void Keyspace::look_for_listeners() {
  has_listeners_ = !listeners_.empty() && !is_in(kSilent);
  notifies_ =
      has_listeners_ || ((has_maps_ || has_locations_ || recorder_ != nullptr) && !is_in(kSilent));
  is_observed_ = notifies_ || (curves_ != nullptr && !is_in(kSilent));
  is_put_plain_ = !has_maps_ && !compresses_ && !has_listeners_;
}

[[gnu::cold, gnu::noinline]] void Keyspace::notify_before(int db, const Key& key, ChangedBy by) {
  const Entry* const entry = stored(db, key).entry;
  for (MutationListener* listener : listeners_) listener->before_change(db, key, entry, by);
}

[[gnu::cold, gnu::noinline]] void Keyspace::notify_inserted(int db, const Key& key) {
  for (MutationListener* listener : listeners_) listener->on_insert(db, key);
}

void Keyspace::notify_miss(int db, const Key& key) {
  if (may_be_sampled(key)) sample_read(db, key, {}, {clock_ms_, now_ms_});
  if (has_maps_) {
    const MapNumber map = map_table().match(db, key.bytes);
    parts_->maps.own_stats(map).misses.add();
    parts_->groups.note_miss(map, key.position);
  }
  if (recorder_ == nullptr) return;
  recorder_->on_mutation(
      {Mutation::Kind::kNotice, Event::kKeymiss, static_cast<uint16_t>(db), key});
}

}  // namespace cobnut
