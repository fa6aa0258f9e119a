// Keyspace beyond single keys: databases that come, go and swap, and the account of memory.
#include <algorithm>
#include <utility>

#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

void swap_counts(Counter& a, Counter& b) {
  const uint64_t of_a = a.get();
  a.set(b.get());
  b.set(of_a);
}

void note_database_used(KeyspaceParts& parts, int db) {
  parts.databases_used.set(std::max(parts.databases_used.get(), static_cast<uint64_t>(db) + 1));
}

}  // namespace

Keyspace::Keyspace(uint32_t first_slot, uint32_t slot_count, int databases, PagePool& pages,
                   LargeAllocator& large, int64_t origin_ms)
    : stats_{.databases = decltype(stats_.databases)(static_cast<size_t>(databases))},
      first_slot_(static_cast<uint16_t>(first_slot)),
      slot_count_(static_cast<uint16_t>(slot_count)),
      now_ms_(origin_ms),
      tables_(static_cast<size_t>(databases)),
      parts_(*this, pages, large, origin_ms) {
  ASSERT_OP(databases, <=, static_cast<int>(kTablesMax));
}

// The tables give their memory back to the parts, so they go first.
Keyspace::~Keyspace() {
  for (std::unique_ptr<Table>& t : tables_) t.reset();
}

// A database gets its table with its first key.
Table& Keyspace::table_for_write(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  if (t == nullptr) {
    std::vector<Table*>& by_id = parts_->table_by_id;
    const auto id = static_cast<uint32_t>(std::ranges::find(by_id, nullptr) - by_id.begin());
    if (id == by_id.size()) by_id.push_back(nullptr);
    const TableParts parts{parts_->entries,    last_found_,  parts_->segments,    parts_->wheel,
                           parts_->eviction,   parts_->maps, parts_->table_bytes, stats_.returned,
                           parts_->field_ttls, first_slot_,  slot_count_};
    t = std::make_unique<Table>(parts, id, db);
    by_id[id] = t.get();
    note_database_used(*parts_, db);
  }
  return *t;
}

size_t Keyspace::size(int db) const { return table(db) == nullptr ? 0 : table(db)->keys(); }
size_t Keyspace::expiring_size(int db) const {
  return table(db) == nullptr ? 0 : table(db)->expiring_keys();
}

// The recorder is told even if there are no keys: FLUSHDB is recorded whatever it finds.
void Keyspace::flush(int db) {
  DEBUG_ASSERT(may_change());
  if (recorder_ != nullptr) recorder_->on_flush(db);
  drop_keys(db);
}

void Keyspace::flush_all() {
  DEBUG_ASSERT(may_change());
  if (recorder_ != nullptr) recorder_->on_flush_all();
  for (int db = 0; db < databases(); db++) drop_keys(db);
}

void Keyspace::drop_keys(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  for (MutationListener* listener : listeners_) listener->on_flush(db);
  flush_curves(db);
  if (t == nullptr) return;
  stats_.dirty.add(t->keys());
  stats_.keys.add(0 - uint64_t{t->keys()});
  subtract_weights(*t);
  parts_->domains.drop_needless();
  parts_->rosters.drop_all();
  retire_table(db);
  parts_->field_ttls.hashes[static_cast<size_t>(db)].set(0);
  publish_counts(db);
}

// The table's items stay in the wheel. They do nothing when they fire, and are harmless even if
// another table has reused the id.
void Keyspace::retire_table(int db) {
  std::unique_ptr<Table>& t = tables_[static_cast<size_t>(db)];
  parts_->table_by_id[t->id()] = nullptr;
  parts_->retired.add(std::move(t));
}

// Wheel items refer to tables and not to databases, so they stay valid.
void Keyspace::swap(int db_a, int db_b) {
  DEBUG_ASSERT(may_change());
  if (recorder_ != nullptr) recorder_->on_swap(db_a, db_b);
  for (MutationListener* listener : listeners_) listener->on_swap(db_a, db_b);
  swap_in_curves(db_a, db_b);
  std::swap(tables_[static_cast<size_t>(db_a)], tables_[static_cast<size_t>(db_b)]);
  if (table(db_a) != nullptr) table(db_a)->mount(db_a);
  if (table(db_b) != nullptr) table(db_b)->mount(db_b);
  note_database_used(*parts_, std::max(db_a, db_b));
  publish_counts(db_a);
  publish_counts(db_b);
  swap_counts(parts_->field_ttls.hashes[static_cast<size_t>(db_a)],
              parts_->field_ttls.hashes[static_cast<size_t>(db_b)]);
  swaps_++;
  parts_->maps.logged_whole.clear();
  // Clients may not swap the map of a database, but a master or an old log may.
  const MapTable& maps = map_table();
  if (parts_->maps.is_reassigning() || maps.of_database(db_a) != maps.of_database(db_b))
    begin_reassigning();
}

void Keyspace::pin_tables() { parts_->retired.pin(tables_); }
void Keyspace::unpin_tables() { parts_->retired.pin({}); }

KeyReader Keyspace::pinned_reader(int db_then) const {
  return {*this, parts_->retired.pinned()[static_cast<size_t>(db_then)], db_then, now_ms_};
}

std::optional<int> Keyspace::pinned_as(int db) const {
  const std::vector<const Table*>& pinned = parts_->retired.pinned();
  const auto place = std::ranges::find(pinned, table(db));
  if (table(db) == nullptr || place == pinned.end()) return std::nullopt;
  return static_cast<int>(place - pinned.begin());
}

Position Keyspace::visit_segment(int db, Position from, const std::function<void(Found)>& visit) {
  return table(db) == nullptr ? 0 : table(db)->visit_segment(from, visit);
}

void Keyspace::leave_expiry_to_master(bool is_on) {
  if (((expiry_pauses_ & kForReplication) != 0) == is_on) return;
  set_expiry_pause(kForReplication, is_on);
  is_on ? parts_->maps.pause_idling() : parts_->maps.resume_idling();
}

Upkeep& Keyspace::upkeep() const { return parts_->upkeep; }
Evictor& Keyspace::evictor() const { return parts_->evictor; }
ColdValues& Keyspace::cold_values() const { return parts_->cold_values; }

const ColdCounts& Keyspace::cold_counts() const { return parts_->entries.cold_counts(); }

FieldTtlCounts& Keyspace::field_ttl_counts() const { return parts_->field_ttls; }

tier::Tier* Keyspace::tier() const { return parts_->entries.tier(); }

void Keyspace::use_tier(tier::Tier& tier) {
  ASSERT_EQ(stats_.keys.get(), uint64_t{0});
  parts_->entries.use_tier(tier);
}

const Pool& Keyspace::pool() const { return parts_->entries.pool(); }

char* Keyspace::new_block(size_t bytes) { return parts_->entries.allocate_block(bytes); }

bool Keyspace::takes_blocks_of(const LargeAllocator& allocator) const {
  return parts_->entries.allocates_by(allocator);
}

void Keyspace::discard_block(char* block, size_t bytes) {
  parts_->entries.discard_block(block, bytes);
}

// -- memory accounting

size_t Keyspace::memory_of(int db, const Found& found) const {
  return parts_->entries.bytes_of(table(db)->handle_of(found)) + kPlaceBytes;
}

size_t Keyspace::metadata_bytes() const {
  return all_metadata_bytes() - parts_->retired.metadata_bytes();
}

size_t Keyspace::all_metadata_bytes() const {
  return sizeof(*this) - sizeof(parts_) + parts_->table_bytes + parts_->segments.used_bytes() +
         parts_->entries.metadata_bytes() + parts_->wheel.memory_bytes();
}

// What a table takes is not counted exactly (Table::entry_bytes()).
size_t Keyspace::entry_bytes() const {
  const size_t bytes = parts_->entries.used_bytes();
  return bytes - std::min(bytes, parts_->entries.retired_bytes());
}

size_t Keyspace::used_bytes() const { return entry_bytes() + metadata_bytes(); }

size_t Keyspace::committed_bytes() const {
  return all_metadata_bytes() - parts_->segments.used_bytes() + parts_->segments.committed_bytes() +
         parts_->entries.committed_bytes();
}

}  // namespace cobnut
