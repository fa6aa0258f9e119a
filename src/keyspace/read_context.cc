#include "keyspace/read_context.h"

#include <algorithm>
#include <cstdint>

#include "base/hash.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/keyspace.h"
#include "keyspace/keyspace_parts.h"
#include "keyspace/table/table.h"
#include "keyspace/values/entry.h"
#include "keyspace/values/entry_store.h"
#include "metrics/counters.h"

namespace cobnut {

static_assert(ReaderCounters::kMaps == kMapNumbers);

[[gnu::flatten]] ReadContext::Lookup ReadContext::prepare(const Keyspace& keyspace, int db,
                                                          const Key& key) {
  const Table* const table = keyspace.table(db);
  const Found found = table != nullptr ? table->peek(key) : Found();
  if (prepared_count_ < kPreparedMax) prepared_[prepared_count_++] = {key.bytes, found};
  if (!found) return Lookup::kAbsent;
  return found->may_hold_expired() && is_expired(keyspace, db, *found.entry) ? Lookup::kExpired
                                                                             : Lookup::kFound;
}

bool ReadContext::has_found_stub(const Keyspace& keyspace, int db, const Key& key) const {
  const bool is_kept = prepared_count_ < kPreparedMax;
  return (is_kept ? prepared_[prepared_count_ - 1].found : keyspace.table(db)->peek(key))
      ->is_cold();
}

// A reader whose clock is ahead may have used the key. Its idle time then counts by that clock. If
// that use comes between the two loads, the key seems idle for long, and the command runs again
// under an exclusive lock.
bool ReadContext::has_idled_out(const Keyspace& keyspace, int db, const Entry& entry) const {
  return entry.map() != kNoMap &&
         keyspace.maps().has_idled_out(db, entry, std::max(now_.clock_ms, keyspace.clock_ms()));
}

[[gnu::noinline]] bool ReadContext::is_expired(const Keyspace& keyspace, int db,
                                               const Entry& entry) const {
  return entry.next_deadline_ms() < now_.unix_ms || has_idled_out(keyspace, db, entry);
}

// A search cannot retry under an exclusive lock, so it asks twice. The second time it sees that
// reader's clock.
void ReadContext::visit_position(Keyspace& keyspace, int db, Position position,
                                 const std::function<void(const Entry&)>& visit) const {
  const auto visit_living = [&](Found found) {
    const Entry& entry = *found.entry;
    if (entry.has_expiry() && entry.expiry_ms() < now_.unix_ms) return;
    const bool seems_idle = has_idled_out(keyspace, db, entry);
    if (seems_idle && has_idled_out(keyspace, db, entry)) return;
    if (touches_ && keyspace.parts_->entries.is_use_new_at(entry, clock_s_))
      note_use(keyspace, found, position);
    visit(entry);
  };
  if (const Table* const table = keyspace.table(db))
    table->visit_position(position, std::cref(visit_living));
}

[[gnu::always_inline]] inline Found ReadContext::take(const Keyspace& keyspace, int db,
                                                      const Key& key) {
  if (next_ < prepared_count_) [[likely]] {
    const Bytes name = prepared_[next_].name;
    if (name.data() == key.bytes.data() && name.size() == key.bytes.size())
      return prepared_[next_++].found;
  }
  const Table* const table = keyspace.table(db);
  return table != nullptr ? table->peek(key) : Found();
}

const Entry* ReadContext::look(const Keyspace& keyspace, int db, const Key& key) {
  return take(keyspace, db, key).entry;
}

[[gnu::noinline]] const Entry* ReadContext::read(Keyspace& keyspace, int db, const Key& key) {
  const Found found = take(keyspace, db, key);
  if (!found) {
    count_miss(keyspace, db, key);
    return nullptr;
  }
  counters_.hits.add();
  if (found->map() != kNoMap) counters_.of_maps[found->map()].hits.add();
  if (touches_ && keyspace.parts_->entries.is_use_new_at(*found.entry, clock_s_))
    keyspace.may_be_sampled(key) ? note_sampled_use(keyspace, db, key, found)
                                 : note_use(keyspace, found, key.position);
  return found.entry;
}

[[gnu::noinline]] void ReadContext::note_sampled_use(Keyspace& keyspace, int db, const Key& key,
                                                     Found found) const {
  keyspace.sample_read(db, key, found, now_);
  note_use(keyspace, found, key.position);
}

[[gnu::noinline]] void ReadContext::count_miss(const Keyspace& keyspace, int db, const Key& key) {
  counters_.misses.add();
  if (keyspace.parts_->entries.only_times()) return;  // there is no map, duel or curve
  if (keyspace.may_be_sampled(key)) keyspace.sample_read(db, key, {}, now_);
  const MapNumber map = keyspace.has_maps_ ? keyspace.map_table().match(db, key.bytes) : kNoMap;
  if (keyspace.has_maps_) counters_.of_maps[map].misses.add();
  keyspace.parts_->domains.note_miss(map, key.position);
}

// The clock is read after the header, and raised before the header is written. So it is never
// behind a use that the header shows.
//
// Only max-idle needs a time that never falls, and only a map has that. Other keys get a plain
// store, which does not wait until the other cores have given up the cache line.
[[gnu::noinline]] void ReadContext::note_use(Keyspace& keyspace, Found found,
                                             Position position) const {
  // The eviction's fields are seldom in the cache. If it ignores any reads, only_times is false.
  const bool only_times = keyspace.parts_->entries.only_times();
  if (!only_times && keyspace.parts_->eviction.ignores_reads(*found.entry)) return;
  Entry before, after;
  do {
    after = before = found->header();
    keyspace.parts_->entries.touch_at(&after, keyspace.raise_reader_clock(clock_s_));
  } while (!found.entry->change_header(before, after, before.map() != kNoMap));
  if (!only_times) keyspace.note_hit(found, position, KeyEvent::kRead);
}

}  // namespace cobnut
