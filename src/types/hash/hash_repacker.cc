#include "types/hash/hash_repacker.h"

#include "base/clock.h"
#include "keyspace/values/entry_store.h"
#include "types/hash/hash_packer.h"
#include "types/hash/layout_learner.h"

namespace cobnut {
namespace {

bool may_gain_from_layout(const Entry& entry) {
  return entry.encoding() == Encoding::kPackedHash && entry.hash_header().may_have_own_names;
}

void repack_hash(Keyspace& keyspace, int db, Found found, bool learns) {
  if (!found || !may_gain_from_layout(*found.entry)) return;
  const PackedHash hash(found->stored().data());
  HashPacker packer(keyspace.layouts(), hash);
  ASSERT(packer.choose_layout(learns ? as_layout_sample(key_hash(found->key())) : std::nullopt));
  if (packer.layout() != hash.header().layout) {
    const Bytes blob = packer.pack(hash.header().is_hashtable);
    if (blob.size() <= found->stored().size() &&
        keyspace.change_form(db, found, content_in_form(*found.entry, found->encoding(), blob)))
      return;
  }
  keyspace.layouts().note_own_names();
}

}  // namespace

void HashRepacker::repack_all(bool learns) {
  // A walk in progress has yet to note the own names that lie ahead of it.
  if (!walk_ && !keyspace_.layouts().has_own_names()) return;
  keyspace_.layouts().forget_own_names();
  SlicedWalk walk(keyspace_, SlicedWalk::Expired::kVisited);
  while (walk.step([&](Found found) { repack_hash(keyspace_, walk.db(), found, learns); }))
    continue;
  keyspace_.layouts().release_unused();
}

bool HashRepacker::run(int64_t deadline_us) {
  if (!walk_) {
    if (!is_wanted() || keyspace_.clock_ms() < rests_until_ms_) return is_wanted();
    additions_seen_ = layout_table.additions();
    keyspace_.layouts().forget_own_names();
    walk_.emplace(keyspace_, SlicedWalk::Expired::kVisited);
  }
  const auto choose = [&](Found found) {
    if (may_gain_from_layout(*found.entry)) keys_.emplace_back(found->key());
  };
  do {
    if (!keys_.empty()) {
      // The key may have changed since the walk has found it.
      const Found found = keyspace_.stored(walk_->db(), Key(Bytes(keys_.back())));
      repack_hash(keyspace_, walk_->db(), found, false);
      keys_.pop_back();
    } else if (!walk_->step(choose)) {
      end_walk();
      return is_wanted();
    }
  } while (monotonic_clock_us() < deadline_us);
  return true;
}

bool HashRepacker::is_wanted() const {
  return additions_seen_ != layout_table.additions() && keyspace_.layouts().has_own_names();
}

// A walk takes up to about 1 us for a key. So the rest keeps all walks together at a few percent of
// a core, even if new layouts come all the time.
void HashRepacker::end_walk() {
  constexpr uint64_t kRestUsPerKey = 25;
  const uint64_t keys_of_server = keyspace_.stats().keys.get() * (kSlots / keyspace_.slot_count());
  constexpr uint64_t kRestMsMax = 300'000;  // A large hash tag inflates that estimate.
  rests_until_ms_ = keyspace_.clock_ms() + static_cast<int64_t>(std::min(
                                               keys_of_server * kRestUsPerKey / 1000, kRestMsMax));
  if (walk_->has_met_swap()) {
    additions_seen_ = 0;
    keyspace_.layouts().note_own_names();
  }
  walk_.reset();
  keys_ = std::vector<std::string>();
}

}  // namespace cobnut
