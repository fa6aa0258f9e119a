// Keyspace beyond single keys: databases that come, go and swap, walks, the background slice and
// the account.
#include <algorithm>
#include <iterator>
#include <utility>

#include "base/clock.h"
#include "keyspace/expiry/cells.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

constexpr size_t kFiresPerBatch = 64;   // wheel items between two looks at the clock, about 20 us
constexpr size_t kForEachCount = 4096;  // keys asked of scan() at once

}  // namespace

Keyspace::Keyspace(uint32_t first_slot, uint32_t slot_count, int databases, PagePool& pages,
                   LargeAllocator& large, int64_t origin_ms)
    : stats_{.databases = std::vector<KeyspaceStats::Database>(static_cast<size_t>(databases))},
      first_slot_(first_slot),
      slot_count_(slot_count),
      now_ms_(origin_ms),
      parts_(std::make_unique<Parts>(pages, large, origin_ms)),
      tables_(static_cast<size_t>(databases)) {
  ASSERT_OP(databases, <=, static_cast<int>(kTablesMax));
}

Keyspace::~Keyspace() = default;

// A database gets its table with its first key.
Table& Keyspace::table_for_write(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  if (t == nullptr) {
    const auto free_id = std::find(table_by_id_.begin(), table_by_id_.end(), nullptr);
    const uint32_t id = static_cast<uint32_t>(free_id - table_by_id_.begin());
    if (free_id == table_by_id_.end()) table_by_id_.push_back(nullptr);
    const TableParts parts{parts_->entries, parts_->segments, parts_->wheel,       parts_->eviction,
                           parts_->maps,    last_found_,      parts_->table_bytes, stats_.returned,
                           first_slot_,     slot_count_};
    t = std::make_unique<Table>(parts, id, db);
    table_by_id_[id] = t.get();
  }
  return *t;
}

size_t Keyspace::size(int db) const { return table(db) == nullptr ? 0 : table(db)->keys(); }
size_t Keyspace::expiring_size(int db) const {
  return table(db) == nullptr ? 0 : table(db)->expiring_keys();
}

// The recorder is told even if there are no keys: FLUSHDB is recorded whatever it finds.
void Keyspace::flush(int db) {
  if (recorder_ != nullptr) recorder_->on_flush(db);
  drop_keys(db);
}

void Keyspace::flush_all() {
  if (recorder_ != nullptr) recorder_->on_flush_all();
  for (int db = 0; db < databases(); db++) drop_keys(db);
}

void Keyspace::drop_keys(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  for (MutationListener* listener : listeners_) listener->on_flush(db);
  if (t == nullptr) return;
  stats_.dirty.add(t->keys());
  stats_.keys.add(0 - uint64_t{t->keys()});
  subtract_weights(*t);
  detach_table(db);
  publish_counts(db);
}

// Its wheel items fire into nothing, or, the id used again, harmlessly.
void Keyspace::detach_table(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  table_by_id_[t->id()] = nullptr;
  t->detach();
  heap().freed_in_slices().waiting.add(t->keys());
  const bool is_held = std::ranges::find(held_, t.get()) != held_.end();
  std::vector<Detached>& detached = is_held ? detached_and_held_ : detached_;
  detached.push_back({std::move(t)});
  weigh(detached.back());
}

// Wheel items name tables, not databases: they stay right.
void Keyspace::swap(int db_a, int db_b) {
  if (recorder_ != nullptr) recorder_->on_swap(db_a, db_b);
  for (MutationListener* listener : listeners_) listener->on_swap(db_a, db_b);
  std::swap(tables_[static_cast<size_t>(db_a)], tables_[static_cast<size_t>(db_b)]);
  if (table(db_a) != nullptr) table(db_a)->mount(db_a);
  if (table(db_b) != nullptr) table(db_b)->mount(db_b);
  publish_counts(db_a);
  publish_counts(db_b);
  swaps_++;
  parts_->maps.logged_whole.clear();
  // Clients may not swap the map of a database, but a master or an old log may.
  const MapTable& maps = map_table();
  if (parts_->maps.is_sorting() || maps.of_database(db_a) != maps.of_database(db_b))
    begin_sorting();
  if (stats_.repacks.get() != 0) want_repacking();  // keys may have moved behind the walk
}

void Keyspace::hold_tables() {
  release_tables();
  for (const std::unique_ptr<Table>& t : tables_) held_.push_back(t.get());
}

void Keyspace::release_tables() {
  held_.clear();
  std::ranges::move(detached_and_held_, std::back_inserter(detached_));
  detached_and_held_.clear();
}

size_t Keyspace::held_size(int db) const {
  const Table* const held = held_[static_cast<size_t>(db)];
  return held == nullptr ? 0 : held->keys();
}

Found Keyspace::peek_held(int db, const Key& key) const {
  const Table* const held = held_[static_cast<size_t>(db)];
  const Found found = held == nullptr ? Found() : held->find(key);
  return found && due(db, *found.entry) ? Found() : found;
}

// -- walks

uint64_t Keyspace::scan(int db, uint64_t cursor, size_t count, const Visit& visit) {
  return scan(table(db), cursor, count, visit);
}

uint64_t Keyspace::scan_held(int db, uint64_t cursor, size_t count, const Visit& visit) const {
  return scan(held_[static_cast<size_t>(db)], cursor, count, visit);
}

uint64_t Keyspace::scan(const Table* t, uint64_t cursor, size_t count, const Visit& visit) const {
  if (t == nullptr || t->keys() == 0) return scan_cursor_at(first_slot_ + slot_count_);
  return t->scan(cursor, count, [&](const Entry& entry) {
    if (!due(t->db(), entry)) visit(entry.key(), entry);
  });
}

void Keyspace::for_each(int db, const Visit& visit) {
  const uint64_t end = scan_cursor_at(first_slot_ + slot_count_);
  uint64_t cursor = scan_cursor_at(first_slot_);
  do {
    cursor = scan(db, cursor, kForEachCount, visit);
  } while (cursor != end);
}

void Keyspace::for_each_in_slot(int db, uint32_t slot, size_t limit, const Visit& visit) {
  const size_t there = keys_in_slot(db, slot);
  size_t visited = 0;
  uint64_t cursor = scan_cursor_at(slot);
  while (there > 0 && visited < limit) {
    cursor = scan(db, cursor, kForEachCount, [&](Bytes key, const Entry& entry) {
      if (visited == limit || key_slot(key) != slot) return;
      visited++;
      visit(key, entry);
    });
    // A range of several slots says nothing of the first of them alone before it is done.
    const ScanPoint at = scan_point(cursor);
    if (cursor == kScanEnd || at.slot > slot) return;
  }
}

Position Keyspace::visit_segment(int db, Position from, const Visit& visit) {
  if (table(db) == nullptr) return 0;
  return table(db)->visit_segment(from, [&](Found found) {
    if (!due(db, *found.entry)) visit(found->key(), *found.entry);
  });
}

bool Keyspace::random_key(int db, uint64_t random, std::string* key) {
  const Table* t = table(db);
  if (t == nullptr || t->keys() == 0) return false;
  key->assign(t->random_entry(random)->key());
  return true;
}

uint32_t Keyspace::keys_in_slot(int db, uint32_t slot) const {
  if (slot < first_slot_ || slot - first_slot_ >= slot_count_) return 0;
  return table(db) == nullptr ? 0 : table(db)->keys_in_slot(slot);
}

// -- background

void Keyspace::hold_expiry(bool holds) {
  if (std::exchange(holds_expiry_, holds) == holds) return;
  holds ? parts_->maps.pause_idling() : parts_->maps.resume_idling();
}

bool Keyspace::background(int64_t budget_us) {
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  bool more = expire_slice(deadline_us);
  more |= free_slice(deadline_us);
  more |= shrink_slice(deadline_us);
  more |= sort_slice(deadline_us);
  return more;
}

// cells.h says where needless items come from.
void Keyspace::drop_needless_items() {
  constexpr size_t kFew = 256;
  const SegmentStore& segments = parts_->segments;
  const size_t cells =
      size_t{kCells} * (segments.count(SegmentClass::kSmall) + segments.count(SegmentClass::kBig));
  if (parts_->wheel.items() > 2 * cells + kFew) parts_->wheel.renew();
}

bool Keyspace::expire_slice(int64_t deadline_us) {
  if (!active_expire_ || expiry_paused()) return false;
  drop_needless_items();
  const auto fire = [this](uint64_t item, Tick tick) {
    const uint32_t id = item_table(item);
    Table* t = id < table_by_id_.size() ? table_by_id_[id] : nullptr;
    if (t == nullptr) return;
    t->fire(item_start(item), tick, now_ms_, [&](Position position, const Found& found) {
      const Key key(found->key(), position);
      if (!due(t->db(), *found.entry)) return reap_members(*t, key, found);
      take_out(*t, key, found, Event::kExpired);
      return false;
    });
  };
  while (parts_->wheel.advance(now_ms_, kFiresPerBatch, fire) == kFiresPerBatch) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

// True: the key is still there.
bool Keyspace::reap_members(Table& t, const Key& key, const Found& found) {
  constexpr size_t kReapedAtOnce = 256;
  Collection* collection = found->collection();
  std::vector<std::string> members;
  Collection::Reaped note;
  if (recorder_ != nullptr) note = [&](Bytes member) { members.emplace_back(member); };
  const size_t reaped = collection->reap(now_ms_, kReapedAtOnce, note);
  if (reaped == 0) return true;
  const Event event = row_of(found->type()).members_expired;
  stats_.dirty.add(1);
  if (has_maps_) commit_with_maps(t.db(), key, false);
  if (heard_) {
    tell({.kind = Mutation::Kind::kPut,
          .event = event,
          .db = static_cast<uint16_t>(t.db()),
          .key = key,
          .members = members});
  }
  if (collection->elements() > 0) return true;
  take_out(t, key, found, Event::kDel);
  return false;
}

// Keeps the sums up with what the table takes now.
void Keyspace::weigh(Detached& detached) {
  const Table& table = *detached.table;
  // Without keys it takes none, though a value that was moved away may still be in its account.
  const size_t entry_bytes = table.keys() == 0 ? 0 : table.entry_bytes();
  const size_t metadata_bytes = table.metadata_bytes() + table.segment_bytes();
  detached_entry_bytes_ += entry_bytes - std::exchange(detached.entry_bytes, entry_bytes);
  detached_metadata_bytes_ +=
      metadata_bytes - std::exchange(detached.metadata_bytes, metadata_bytes);
}

// False: the table is empty, and out of the sums.
bool Keyspace::clear_step(Detached& detached) {
  Table& table = *detached.table;
  FreedInSlices& values = heap().freed_in_slices();
  const size_t keys = table.keys();
  const uint64_t waiting = values.waiting.get();
  const bool more = table.clear_step();
  const size_t cleared = keys - table.keys();
  const uint64_t large = values.waiting.get() - waiting;  // of these, which go on waiting
  values.waiting.add(0 - uint64_t{cleared});
  values.freed.add(cleared - large);
  if (more) {
    weigh(detached);
  } else {
    detached_entry_bytes_ -= detached.entry_bytes;
    detached_metadata_bytes_ -= detached.metadata_bytes;
  }
  return more;
}

bool Keyspace::free_slice(int64_t deadline_us) {
  while (!detached_.empty()) {
    if (monotonic_clock_us() >= deadline_us) return true;
    if (!clear_step(detached_.back())) detached_.pop_back();
  }
  while (parts_->entries.heap().free_step()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

bool Keyspace::free_piece() {
  if (detached_.empty()) return heap().free_step();
  if (!clear_step(detached_.back())) detached_.pop_back();
  return true;
}

// A database without keys has no table.
bool Keyspace::shrink_slice(int64_t deadline_us) {
  for (int db = 0; db < databases(); db++) {
    if (table(db) != nullptr && table(db)->keys() == 0) detach_table(db);
    while (table(db) != nullptr && table(db)->shrink_step()) {
      if (monotonic_clock_us() >= deadline_us) return true;
    }
  }
  return false;
}

bool Keyspace::defragment(const DefragLimits& limits, int64_t budget_us) {
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const auto run = [&](auto& defrag) {
    bool more = defrag.due(limits);
    if (more) last_found_.found = {};  // it may move
    while (more && monotonic_clock_us() < deadline_us) {
      defrag.step(limits);
      more = defrag.due(limits);
    }
    return more;
  };
  const bool more = run(parts_->defrag) || run(parts_->value_defrag);
  stats_.pool_used.set(pool().used_bytes());
  stats_.pool_held.set(pool().committed_bytes());
  return more;
}

DefragCounts& Keyspace::defrag_counts() const { return parts_->defrag.counts(); }

const Pool& Keyspace::pool() const { return parts_->entries.pool(); }

int64_t Keyspace::next_expiry_ms() const {
  return active_expire_ ? parts_->wheel.next_ms() : INT64_MAX;
}

// -- account

size_t Keyspace::memory_of(int db, const Found& found) const {
  return parts_->entries.bytes_of(table(db)->handle_of(found)) + kPlaceBytes;
}

size_t Keyspace::metadata_bytes() const { return all_metadata_bytes() - detached_metadata_bytes_; }

size_t Keyspace::all_metadata_bytes() const {
  return sizeof(*this) + parts_->table_bytes + parts_->segments.used_bytes() +
         parts_->entries.metadata_bytes() + parts_->wheel.memory_bytes();
}

// What a table takes is not counted exactly (Table::entry_bytes()).
size_t Keyspace::entry_bytes() const {
  const size_t bytes = parts_->entries.used_bytes();
  return bytes - std::min(bytes, detached_entry_bytes_);
}

size_t Keyspace::used_bytes() const { return entry_bytes() + metadata_bytes(); }

size_t Keyspace::committed_bytes() const {
  return all_metadata_bytes() - parts_->segments.used_bytes() + parts_->segments.committed_bytes() +
         parts_->entries.committed_bytes();
}

}  // namespace cobnut
