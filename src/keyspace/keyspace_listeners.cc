// What listeners hear before a change is complete (mutation.h).
#include "keyspace/keyspace.h"

namespace cobnut {

void Keyspace::look_for_listeners() {
  has_listeners_ = !listeners_.empty() && !is_in(kSilent);
  is_observed_ =
      has_listeners_ || ((has_maps_ || has_locations_ || recorder_ != nullptr) && !is_in(kSilent));
  is_put_plain_ = !has_maps_ && !compresses_ && !has_listeners_;
}

[[gnu::cold, gnu::noinline]] void Keyspace::notify_before(int db, const Key& key, ChangedBy by) {
  const Entry* const entry = stored(db, key).entry;
  for (MutationListener* listener : listeners_) listener->before_change(db, key, entry, by);
}

[[gnu::cold, gnu::noinline]] void Keyspace::notify_inserted(int db, const Key& key) {
  for (MutationListener* listener : listeners_) listener->on_insert(db, key);
}

}  // namespace cobnut
