// Lookups and changes of single keys. Whole databases are in keyspace_databases.cc, and prefetches
// in keyspace_prefetch.cc. What maps, compression, listeners, curves and the log add is in the
// other files keyspace_*.cc.
#include "keyspace/keyspace.h"

#include <algorithm>
#include <utility>

#include "base/numbers.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/hashes/packed_hash.h"
#include "keyspace/key_audit.h"
#include "keyspace/keyspace_parts.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

// The mean entry size is also updated during inserts, because a shard may be filled at once and
// then only be read.
constexpr uint64_t kKeysPerLookAtSizes = 16;

[[gnu::always_inline]] inline EntryContent content_to_put(const Key& key, Found found,
                                                          const Value& value, int64_t expiry_ms) {
  bool has_map_ttl = false;
  if (expiry_ms == Keyspace::kKeepExpiry) {
    expiry_ms = found ? found->expiry_ms() : kNoExpiry;
    has_map_ttl = found && found->has_map_ttl();
  }
  const char* integer = reinterpret_cast<const char*>(&value.integer);
  const Bytes bytes =
      value.encoding == Encoding::kInt ? Bytes{integer, sizeof(value.integer)} : value.bytes;
  return {.type = value.type,
          .encoding = value.encoding,
          .key = key.bytes,
          .value = bytes,
          .value_bytes = bytes.size(),
          .expiry_ms = expiry_ms,
          .has_map_ttl = has_map_ttl,
          .collection = value.collection,
          .block_bytes = value.block_bytes};
}

[[gnu::always_inline]] inline int64_t next_member_deadline_ms(const EntryContent& content) {
  if (content.collection != nullptr) return content.collection->next_expiry_ms();
  if (content.encoding != Encoding::kPackedHash) return INT64_MAX;
  return PackedHash(content.value.data()).next_expiry_ms();
}

bool changes_shape(Found old, const Value& value) {
  return old && !old->is_cold() &&
         (old->type() != value.type || old->stored().size() != value.bytes.size());
}

}  // namespace

Value string_value(Bytes bytes) {
  if (bytes.size() <= kIntTextMax) {
    if (const auto integer = parse_int(bytes)) return integer_value(*integer);
  }
  return {.encoding = bytes.size() <= kEmbstrMax ? Encoding::kEmbstr : Encoding::kRaw,
          .bytes = bytes};
}

Value integer_value(int64_t integer) { return {.encoding = Encoding::kInt, .integer = integer}; }

// With many shards, nearly every lock of a shard brings a new time. Without maps, the components
// need an update only when the second changes.
void Keyspace::change_time(const Timestamp& now) {
  now_ms_ = now.unix_ms;
  clock_ms_ = std::max(now.clock_ms, reader_clock_ms_.load(std::memory_order_relaxed));
  if (has_maps_ || clock_ms_ / 1000 != parts_->entries.clock_s()) pass_time_to_parts();
}

[[gnu::noinline]] void Keyspace::pass_time_to_parts() {
  parts_->entries.look_at_sizes(stats_.keys.get());
  parts_->entries.set_clock_ms(clock_ms_);
  parts_->maps.set_time({.clock_ms = clock_ms_, .unix_ms = now_ms_});
}

void Keyspace::set_unix_time(int64_t unix_ms) {
  now_ms_ = unix_ms;
  parts_->maps.set_time({.clock_ms = clock_ms_, .unix_ms = unix_ms});
}

// Any reader may call this. Returns the latest second that any reader has reported.
uint32_t Keyspace::raise_reader_clock(uint32_t clock_s) {
  const int64_t mine_ms = int64_t{clock_s} * 1000;
  int64_t latest_ms = reader_clock_ms_.load(std::memory_order_relaxed);
  while (latest_ms < mine_ms) {
    if (reader_clock_ms_.compare_exchange_weak(latest_ms, mine_ms, std::memory_order_relaxed))
      return clock_s;
  }
  return static_cast<uint32_t>(latest_ms / 1000);
}

void Keyspace::toggle(Mode mode) {
  modes_ ^= mode;
  if (mode == kNoTouch) parts_->entries.set_touching(!is_in(kNoTouch));
  if (mode == kSilent) look_for_listeners();
}

// -- listeners

[[gnu::always_inline]] inline void Keyspace::before_change(int db, const Key& key) {
  DEBUG_ASSERT(KeyAudit::allows_change(key.bytes));
  if (has_listeners_) [[unlikely]]
    notify_before(db, key, ChangedBy::kCaller);
}

// REQUIRES: is_observed_
[[gnu::always_inline]] inline void Keyspace::observe(Mutation::Kind kind, Event event, int db,
                                                     const Key& key) {
  if (may_be_sampled(key)) return observe_sampled(kind, event, db, key);
  if (notifies_) notify({kind, event, static_cast<uint16_t>(db), key});
}

// -- reads

Found Keyspace::stored(int db, const Key& key) {
  return table(db) == nullptr ? Found() : table(db)->find(key);
}

// KeyReader::find(), except that the table keeps the result, and that an expired key is removed.
[[gnu::always_inline]] inline Found Keyspace::live(int db, const Key& key) {
  DEBUG_ASSERT(KeyAudit::allows_lookup(key.bytes));
  Table* t = table(db);
  if (t == nullptr) return {};
  const Found found = t->find(key);
  if (found && found->may_expire() && reader(db).is_expired(*found.entry)) [[unlikely]] {
    if (!expiry_paused()) drop(*t, key, found, Event::kExpired);
    return {};
  }
  return found;
}

// What live() left because expiry is paused must not stay beside a new entry of the key.
void Keyspace::remove_expired(int db, const Key& key) {
  if (const Found found = stored(db, key)) drop(*table(db), key, found, Event::kExpired);
}

// The read for which a key was loaded does not count for its probation.
static bool counts_as_hit(KeyEvent event, const Duel* duel) {
  return event != KeyEvent::kReadAfterLoad || duel == nullptr;
}

[[gnu::always_inline]] inline void Keyspace::note_server_hit(Found found, Position position,
                                                             KeyEvent event) const {
  const Eviction& hand = parts_->eviction;
  if (!hand.counts_hits()) return;
  const Duel* const duel = hand.duel();
  if (counts_as_hit(event, duel)) hand.hit(Spot::of(found.slot), event == KeyEvent::kWritten);
  if (duel != nullptr && duel->samples(position)) [[unlikely]]
    parts_->domains.note_sampled_hit(*found.entry, position, event);
}

// Tells the hand that may evict the key, and its duel. Readers call it too.
void Keyspace::note_hit(Found found, Position position, KeyEvent event) const {
  const MapNumber map = found->map();
  if (map == kNoMap || !(map_table().sets().own_hand & map_bit(map)))
    return note_server_hit(found, position, event);
  const MapPolicy& policy = map_table()[map];
  if (event == KeyEvent::kWritten ||
      (policy.order != EvictionOrder::kLrm && counts_as_hit(event, policy.duel.get())))
    MapHand::note_use(Spot::of(found.slot), parts_->sweeps.tick_of(map));
  if (policy.duel != nullptr && policy.duel->samples(position)) [[unlikely]]
    parts_->domains.note_sampled_hit(*found.entry, position, event);
}

// Counts a use for eviction and for the statistics of maps. LFU and LRM go through the slower path
// for maps, so that this function makes only tail calls, and saves few registers.
[[gnu::noinline, gnu::flatten]] void Keyspace::count_use(const Key& key, Found found, bool write) {
  if (has_maps_ || counts_uses(*found.entry) ||
      parts_->eviction.settings().order == EvictionOrder::kLrm)
    return count_use_with_maps(key, found, write);
  const bool counts = parts_->entries.touch(found.entry);
  if (!write) stats_.hits.add(1);
  if (counts) note_server_hit(found, key.position, write ? KeyEvent::kWritten : KeyEvent::kRead);
}

[[gnu::always_inline]] inline void Keyspace::note_use(int db, const Key& key, Found found,
                                                      bool write) {
  const EntryStore& entries = parts_->entries;
  if (entries.is_use_new(*found.entry)) {
    if (!entries.only_times()) [[unlikely]]
      return !write && may_be_sampled(key) ? count_sampled_hit(db, key, found)
                                           : count_use(key, found, write);
    entries.note_time(found.entry);
  }
  if (!write) stats_.hits.add(1);
}

bool Keyspace::counts_uses(const Entry& entry) const { return parts_->entries.counts_uses(entry); }

uint32_t Keyspace::frequency(const Entry& entry) const { return parts_->entries.frequency(entry); }

void Keyspace::set_access_history(Found found, const AccessHistory& use) {
  constexpr int64_t kIdleMax = (1u << 24) - 1;  // the longest idle time that an entry can store
  const Spot spot = Spot::of(found.slot);
  uint8_t& byte = spot.line->eviction[spot.index];
  const Ages ages = parts_->eviction.ages();
  const bool has_age = (map_table().sets().own_hand & map_bit(found->map())) == 0;
  parts_->sweeps.uncount_arrival(has_age ? kNoMap : found->map());
  if (map_table()[found->map()].max_idle_s > 0) {
    parts_->entries.begin_use(found.entry);  // M3
  } else if (counts_uses(*found.entry)) {
    if (use.frequency < 0) return;
    const auto frequency = static_cast<uint32_t>(use.frequency);
    parts_->entries.set_frequency(found.entry, frequency);
    if (has_age) byte = ages.of_frequency(frequency, byte);
  } else if (use.idle_seconds >= 0) {
    const auto seconds = static_cast<uint32_t>(std::min(use.idle_seconds, kIdleMax));
    parts_->entries.set_idle_seconds(found.entry, seconds);
    if (has_age) byte = parts_->eviction.entry_ages().first_byte(*found.entry, byte);
  }
}

void Keyspace::set_sticky(int db, const Key& key, Found found, bool is_sticky) {
  before_change(db, key);
  {
    const Reweigh reweigh(*this, *table(db), found);
    parts_->entries.set_sticky(*found.slot, is_sticky);
  }
  parts_->rosters.note_change(*table(db), key.position, *found.entry);
  committed(db, key, is_sticky ? Event::kBless : Event::kUnbless);
}

void Keyspace::notify_outdated(int db, const Key& key) {
  if (is_observed_) observe(Mutation::Kind::kRemoved, Event::kOutdated, db, key);
}

Found Keyspace::find(int db, const Key& key) {
  const Found found = live(db, key);
  if (!found) {
    stats_.misses.add(1);
    if (!parts_->entries.only_times() && !has_maps_)
      parts_->domains.note_miss(kNoMap, key.position);
    if (is_observed_) [[unlikely]]
      notify_miss(db, key);
    return found;
  }
  note_use(db, key, found, false);
  return found;
}

Found Keyspace::find_to_edit(int db, const Key& key) {
  before_change(db, key);
  return find(db, key);
}

// One test of the entry serves all kinds of deadlines, so that SET pays for only one.
Found Keyspace::edit(int db, const Key& key) {
  before_change(db, key);
  Table* t = table(db);
  if (t == nullptr) return {};
  Found found = t->find(key);
  if (!found) return found;
  if (found->may_hold_expired() && !survives_expiry(*t, key, found)) [[unlikely]]
    return {};
  note_use(db, key, found, true);
  return found;
}

// Removes the key or its members before a write, if they have expired. Returns false if the key was
// removed, or has expired while expiry is paused.
[[gnu::noinline]] bool Keyspace::survives_expiry(Table& t, const Key& key, Found& found) {
  if (reader(t.db()).is_expired(*found.entry)) {
    if (!expiry_paused()) drop(t, key, found, Event::kExpired);
    return false;
  }
  // A string has no members. With many shards, a look at recorder_ would miss the cache.
  if (found->type() == Type::kString) return true;
  while (recorder_ != nullptr && found->next_member_deadline_ms() < now_ms_) {
    if (!reap_members(t, key, found)) return false;
  }
  return true;
}

Found Keyspace::peek(int db, const Key& key) { return live(db, key); }

// -- writes

void Keyspace::emit(Mutation::Kind kind, Event event, int db, const Key& key) {
  DEBUG_ASSERT(may_change());
  if (event != Event::kExpired && event != Event::kEvicted) stats_.dirty.add(1);
  if (is_observed_) [[unlikely]]
    observe(kind, event, db, key);
}

[[gnu::cold]] void Keyspace::notify(Mutation mutation) {
  if (mutation.kind != Mutation::Kind::kNotice)
    mutation.made = std::exchange(inserted_, std::nullopt) == mutation.key.position;
  if (mutation.kind != Mutation::Kind::kRemoved) {
    mutation.map_ttl = std::exchange(map_ttl_, Mutation::MapTtl::kNone);
    mutation.sets_expiry = std::exchange(sets_expiry_, false) || mutation.made ||
                           mutation.kind == Mutation::Kind::kExpiry;
  }
  const bool is_change =
      mutation.kind == Mutation::Kind::kPut || mutation.kind == Mutation::Kind::kExpiry;
  if (has_locations_ && is_change) note_change_of_location(mutation);
  if (recorder_ != nullptr) recorder_->on_mutation(mutation);
  if (has_listeners_ && is_change) mutation.entry = stored(mutation.db, mutation.key).entry;
  for (MutationListener* listener : listeners_) listener->on_mutation(mutation);
}

void Keyspace::publish_counts(int db) {
  KeyspaceStats::Database& counts = stats_.databases[static_cast<size_t>(db)];
  counts.keys.set(size(db));
  counts.expiring.set(expiring_size(db));
}

// The entry is destroyed last, because `key` may be a view into it.
[[gnu::noinline]] void Keyspace::take_out(Table& t, const Key& key, const Found& found,
                                          Event event) {
  const Handle handle = t.handle_of(found);
  t.charge();
  if (found->map() != kNoMap) [[unlikely]]
    count_removal(t, found, event);
  if (!parts_->entries.only_times())
    parts_->domains.note_removal(found->map(), key.position, event);
  parts_->rosters.note_removal(t, key.position, *found.entry);
  t.erase(key.position, found);
  if (parts_->wheel.is_mostly_stale()) [[unlikely]]
    parts_->upkeep.drop_stale_timers();
  publish_counts(t.db());
  stats_.keys.add(0 - uint64_t{1});
  if (event == Event::kExpired) stats_.expired.add(1);
  if (event == Event::kEvicted) stats_.evicted.add(1);
  emit(Mutation::Kind::kRemoved, event, t.db(), key);
  parts_->entries.destroy(handle);
}

// Removes a key that has expired or is evicted.
void Keyspace::drop(Table& t, const Key& key, const Found& found, Event event) {
  if (has_listeners_) notify_before(t.db(), key, ChangedBy::kKeyspace);
  take_out(t, key, found, event);
}

[[gnu::noinline]] WriteResult Keyspace::insert(int db, const Key& key, Found* found,
                                               const EntryContent& content) {
  if (has_maps_) [[unlikely]]
    return insert_with_maps(db, key, found, content);
  return insert_entry(db, key, found, content, kNoMap);
}

WriteResult Keyspace::insert_entry(int db, const Key& key, Found* found,
                                   const EntryContent& content, MapNumber map) {
  if (expiry_paused()) [[unlikely]]
    remove_expired(db, key);
  Table& t = table_for_write(db);
  t.charge();
  const Handle handle = parts_->entries.create(content);
  if (handle == kNoHandle) return WriteResult::kNoMemory;
  if (map != kNoMap) [[unlikely]] {
    parts_->entries.set_map(parts_->entries.at(handle), map);
    parts_->entries.begin_use(parts_->entries.at(handle));
  }
  if (!t.insert(key.position, handle, found)) {
    // The caller still owns the Collection or the block.
    if (content.collection != nullptr || content.block_bytes > 0)
      parts_->entries.forget_value(handle);
    parts_->entries.destroy(handle);
    *found = {};
    return WriteResult::kNoMemory;
  }
  if (!parts_->entries.only_times())
    parts_->domains.note_new_key(db, key.position, *found, key.bytes.size() + content.value_bytes);
  stats_.keys.add(1);
  parts_->rosters.note_change(t, key.position, *found->entry);
  if (stats_.keys.get() % kKeysPerLookAtSizes == 1)
    parts_->entries.look_at_sizes(stats_.keys.get());
  if (notifies_) [[unlikely]] {
    inserted_ = key.position;
    if (has_listeners_) notify_inserted(db, key);
  }
  publish_counts(db);
  return WriteResult::kOk;
}

WriteResult Keyspace::overwrite(int db, const Key& key, Found found, const EntryContent& content,
                                Event event) {
  Table& t = *table(db);
  int64_t deadline_ms = content.expiry_ms != kNoExpiry ? content.expiry_ms : INT64_MAX;
  if (content.type != Type::kString) [[unlikely]]
    deadline_ms = std::min(deadline_ms, next_member_deadline_ms(content));
  if (deadline_ms != INT64_MAX && !t.arm(key.position, deadline_ms)) return WriteResult::kNoMemory;
  const bool had_expiry = found->has_expiry();
  const bool has_timer =
      deadline_ms != INT64_MAX || found->may_hold_expired();  // before or after the write
  t.charge();
  const Handle old = t.handle_of(found);
  Handle now = old;
  if (!parts_->entries.overwrite(old, content)) {
    const Reweigh reweigh(*this, t, found);
    now = parts_->entries.create_successor(old, EntryContent(content));
    if (now == kNoHandle) return WriteResult::kNoMemory;
    t.replace(&found, now);
  }
  if (has_timer) {
    t.note_expiry(key.position, found, had_expiry);
    parts_->rosters.note_change(t, key.position, *found.entry);
    if (now != old) t.note_field_ttls(*parts_->entries.at(old), *found.entry);
    publish_counts(db);
  }
  emit(Mutation::Kind::kPut, event, db, key);
  if (now != old) parts_->entries.destroy(old);
  return WriteResult::kOk;
}

// Calls that make a new entry get a copy of `content`, so that it can otherwise stay in registers.
[[gnu::always_inline]] inline WriteResult Keyspace::store(int db, const Key& key, Found found,
                                                          const EntryContent& content,
                                                          Event event) {
  if (found) return overwrite(db, key, found, content, event);
  Found made;
  const WriteResult written = insert(db, key, &made, EntryContent(content));
  if (written == WriteResult::kOk) emit(Mutation::Kind::kPut, event, db, key);
  return written;
}

WriteResult Keyspace::put(int db, const Key& key, Found found, const Value& value,
                          int64_t expiry_ms, Event event) {
  DEBUG_ASSERT(value.encoding > Encoding::kCompressed);
  if (!is_put_plain_) [[unlikely]]
    return put_by_policy(db, key, found, value, expiry_ms, event);
  return store(db, key, found, content_to_put(key, found, value, expiry_ms), event);
}

[[gnu::noinline]] WriteResult Keyspace::put_by_policy(int db, const Key& key, Found found,
                                                      const Value& value, int64_t expiry_ms,
                                                      Event event) {
  before_change(db, key);
  const int64_t final_ms = has_maps_ ? expiry_with_maps(db, found.entry, expiry_ms) : expiry_ms;
  EntryContent content = content_to_put(key, found, value, final_ms);
  content.has_map_ttl |= final_ms != expiry_ms;
  TextBuffer compressed;
  if (compresses_) {
    value.collection != nullptr ? follow_plain_depth(db, key, value)
                                : compress_content(db, found.entry, content, compressed);
  }
  const Handle old = tier() != nullptr && changes_shape(found, value) ? *found.slot : kNoHandle;
  const bool was_tierable = old != kNoHandle && parts_->entries.is_tierable(*found.entry);
  const WriteResult written = store(db, key, found, content, event);
  if (old != kNoHandle && *found.slot == old) reweigh_in_place(db, found, was_tierable);
  map_ttl_ = Mutation::MapTtl::kNone;  // a write that has failed is not told
  sets_expiry_ = false;
  return written;
}

char* Keyspace::resize_string(int db, const Key& key, Found& found, size_t bytes) {
  before_change(db, key);
  EntryStore& entries = parts_->entries;
  if (!found) {
    const EntryContent content{.key = key.bytes, .value_bytes = bytes};
    if (insert(db, key, &found, content) != WriteResult::kOk) return nullptr;
    return const_cast<char*>(found->bytes().data());
  }
  Table& t = *table(db);
  const Reweigh reweigh(*this, t, found);
  const Handle old = t.handle_of(found);
  if (!found->stores_text()) {
    TextBuffer text;
    const EntryContent content{.key = key.bytes,
                               .value = found->text(text).substr(0, bytes),
                               .value_bytes = bytes,
                               .expiry_ms = found->expiry_ms(),
                               .has_map_ttl = found->has_map_ttl(),
                               .will_grow = true};
    if (!entries.overwrite(old, content)) {
      const Handle now = entries.create_successor(old, content);
      if (now == kNoHandle) return nullptr;
      t.replace(&found, now);
      entries.destroy(old);
    }
    return const_cast<char*>(found->bytes().data());
  }
  Handle now = old;
  char* value = entries.resize_value(&now, Encoding::kRaw, bytes);
  if (value != nullptr && now != old) t.replace(&found, now);
  return value;
}

char* Keyspace::resize_blob(int db, const Key& key, Found& found, Type type, Encoding encoding,
                            size_t bytes) {
  if (!found) {
    const EntryContent content{
        .type = type, .encoding = encoding, .key = key.bytes, .value_bytes = bytes};
    if (insert(db, key, &found, content) != WriteResult::kOk) return nullptr;
    return const_cast<char*>(found->bytes().data());
  }
  DEBUG_ASSERT(found->type() == type);
  Table& t = *table(db);
  const Reweigh reweigh(*this, t, found);
  const Handle old = t.handle_of(found);
  Handle now = old;
  char* blob = parts_->entries.resize_value(&now, encoding, bytes);
  if (blob != nullptr && now != old) t.replace(&found, now);
  return blob;
}

WriteResult Keyspace::reform(int db, const Key& key, Found& found, const Value& value) {
  const EntryContent content = content_to_put(key, found, value, kKeepExpiry);
  if (!found) return insert(db, key, &found, content);
  Table& t = *table(db);
  const Reweigh reweigh(*this, t, found);
  const Handle old = t.handle_of(found);
  const Handle now = parts_->entries.create_successor(old, content);
  if (now == kNoHandle) return WriteResult::kNoMemory;
  const bool had_expiry = found->has_expiry();
  t.replace(&found, now);
  t.note_expiry(key.position, found, had_expiry);
  t.note_field_ttls(*parts_->entries.at(old), *found.entry);
  parts_->entries.destroy(old);
  return WriteResult::kOk;
}

CollectionHeap& Keyspace::heap() { return parts_->entries.heap(); }

ShardLayouts& Keyspace::layouts() const { return parts_->entries.layouts(); }

void Keyspace::set_integer(int db, const Key& key, Found found, int64_t value, Event event) {
  parts_->entries.set_integer(table(db)->handle_of(found), value);
  committed(db, key, event);
}

void Keyspace::committed(int db, const Key& key, Event event) {
  DEBUG_ASSERT(may_change());
  stats_.dirty.add(1);
  if (is_observed_ && (notifies_ || may_be_sampled(key))) [[unlikely]]
    notify_committed(Mutation::Kind::kPut, event, db, key);
}

void Keyspace::announce(int db, const Key& key, Event event) {
  if (notifies_) [[unlikely]]
    notify_committed(Mutation::Kind::kNotice, event, db, key);
}

[[gnu::noinline]] void Keyspace::notify_committed(Mutation::Kind kind, Event event, int db,
                                                  const Key& key) {
  if (has_maps_) commit_with_maps(db, key, kind == Mutation::Kind::kPut);
  observe(kind, event, db, key);
}

WriteResult Keyspace::set_expiry(int db, const Key& key, Found found, int64_t expiry_ms,
                                 Event event, bool is_map_ttl) {
  ASSERT(found);
  before_change(db, key);
  Table& t = *table(db);
  if (expiry_ms != kNoExpiry && !t.arm(key.position, expiry_ms)) return WriteResult::kNoMemory;
  const bool had_expiry = found->has_expiry();
  const Handle old = t.handle_of(found);
  {
    const Reweigh reweigh(*this, t, found);
    const Handle now = parts_->entries.with_expiry(old, expiry_ms, is_map_ttl);
    if (now == kNoHandle) return WriteResult::kNoMemory;
    if (now != old) t.replace(&found, now);
  }
  t.note_expiry(key.position, found, had_expiry);
  parts_->rosters.note_change(t, key.position, *found.entry);
  publish_counts(db);
  emit(Mutation::Kind::kExpiry, event, db, key);
  return WriteResult::kOk;
}

void Keyspace::remove(int db, const Key& key, Found found, Event event) {
  ASSERT(found);
  before_change(db, key);
  take_out(*table(db), key, found, event);
}

void Keyspace::remove_moved(int db, const Key& key, Found found, Event event) {
  before_change(db, key);
  {
    const Reweigh reweigh(*this, *table(db), found);
    parts_->entries.forget_value(table(db)->handle_of(found));
  }
  take_out(*table(db), key, found, event);
}

}  // namespace cobnut
