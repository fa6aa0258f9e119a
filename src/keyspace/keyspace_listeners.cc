// Notifies listeners of coming changes, of new keys and of misses (mutation.h).
#include "base/prefetch.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

// Each batch that is recorded comes here twice. A flag is written only if it changes, so that all
// cores keep their copies of its cache line.
void Keyspace::look_for_listeners() {
  const auto update = [](bool& flag, bool value) {
    if (flag != value) flag = value;
  };
  const bool is_heard = !is_in(kSilent);
  update(has_listeners_, is_heard && !listeners_.empty());
  update(notifies_,
         is_heard && (has_locations_ || has_listeners_ || has_maps_ || recorder_ != nullptr));
  update(is_observed_, notifies_ || (is_heard && curves_ != nullptr));
  update(is_put_plain_, !has_maps_ && !compresses_ && !has_listeners_);
}

void Keyspace::prefetch_for_recorder() const {
  prefetch_for_writing(&recorder_);
  prefetch_for_writing(&locations_);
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
    parts_->domains.note_miss(map, key.position);
  }
  if (recorder_ == nullptr) return;
  recorder_->on_mutation(
      {Mutation::Kind::kNotice, Event::kKeymiss, static_cast<uint16_t>(db), key});
}

}  // namespace cobnut
