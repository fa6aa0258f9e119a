#include "persist/snapshot/shard_snapshot.h"

#include <utility>

#include "base/clock.h"
#include "keyspace/table/scan.h"
#include "keyspace/values/collection.h"
#include "persist/queue_limits.h"

namespace cobnut {
namespace {

constexpr size_t kKeysAtOnce = 32;              // keys between two looks at the clock
constexpr size_t kNameOverheadBytes = 64;       // a node of the set with its string, and a bucket
constexpr size_t kStubOverheadBytes = 256;      // a ColdKey with its entry and its load, about
constexpr size_t kNameBytesPerCall = 64 << 10;  // bytes of names between calls of on_put_aside
// The saver compresses and writes one piece between two yields (base/yield.h).
constexpr size_t kPutAsidePieceBytes = 32 << 10;

}  // namespace

void ShardSnapshot::begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form,
                          SaveBuffers& buffers, std::function<void()> on_put_aside) {
  keyspace_ = &keyspace;
  buffers_ = &buffers;
  on_put_aside_ = std::move(on_put_aside);
  form_ = form;
  now_ms_ = now_ms;
  keyspace.pin_tables();
  keyspace.add_listener(this);
  databases_.clear();
  int used = keyspace.databases();
  while (used > 0 && keyspace.size(used - 1) == 0) used--;
  databases_.resize(static_cast<size_t>(used));
  for (int db = 0; db < used; db++) {
    Database& database = databases_[static_cast<size_t>(db)];
    database.cursor = scan_cursor_at(keyspace.first_slot());
    database.done = keyspace.size(db) == 0;
  }
}

std::vector<ShardSnapshot::Database> ShardSnapshot::end() {
  ASSERT(cold_.empty());
  if (keyspace_ != nullptr) {
    keyspace_->unpin_tables();
    keyspace_->remove_listener(this);
  }
  if (begun_) {
    databases_[static_cast<size_t>(begun_db_)].sliced.push_back(std::move(begun_));
    buffers_->values_max = UINT64_MAX;
  }
  for (const Database& database : databases_) {
    for (const auto& record : database.sliced) record->abandon();
    for (const rdb::KeyRecords& piece : database.put_aside) buffers_->values -= piece.size();
    for (const auto& [slot, names] : database.settled) buffers_->names -= names.bytes;
  }
  return std::exchange(databases_, {});
}

KeyReader ShardSnapshot::reader(int db) const {
  const KeyReader pinned = keyspace_->pinned_reader(db);
  return now_ms_ == kBeforeAllExpiry ? pinned.with_expired() : pinned;
}

// The number that the database had when the snapshot began, if databases_ has it.
std::optional<int> ShardSnapshot::number_then(int db) const {
  const std::optional<int> then = keyspace_->pinned_as(db);
  if (!then || static_cast<size_t>(*then) >= databases_.size()) return std::nullopt;
  return then;
}

// The same, if the walk has yet to come to this key.
std::optional<int> ShardSnapshot::database_ahead(int db, const Key& key) const {
  const std::optional<int> db_then = number_then(db);
  if (!db_then) return std::nullopt;
  const Database& database = databases_[static_cast<size_t>(*db_then)];
  if (database.done || database.progress.has_passed(key.position)) return std::nullopt;
  return db_then;
}

// Makes the walk pass over the key. False: it was settled before.
bool ShardSnapshot::settle(Database& database, const Key& key) {
  Names& names = database.settled[slot_of(key.position)];
  if (!names.all.emplace(key.bytes).second) return false;
  const size_t bytes = kNameOverheadBytes + key.bytes.size();
  names.bytes += bytes;
  const size_t all_names = buffers_->names += bytes;
  if (all_names % kNameBytesPerCall < bytes) on_put_aside_();
  return true;
}

void ShardSnapshot::on_insert(int db, const Key& key) {
  if (const std::optional<int> db_then = database_ahead(db, key))
    settle(databases_[static_cast<size_t>(*db_then)], key);
}

// The walk cannot meet a removed key, and on_insert() settles it again if it returns.
void ShardSnapshot::on_mutation(const Mutation& mutation) {
  if (mutation.kind != Mutation::Kind::kRemoved || mutation.event == Event::kOutdated) return;
  const std::optional<int> db_then = number_then(mutation.db);
  if (!db_then) return;
  const Key& key = mutation.key;
  auto& settled = databases_[static_cast<size_t>(*db_then)].settled;
  const auto slot = settled.find(slot_of(key.position));
  if (slot == settled.end() || slot->second.all.erase(std::string(key.bytes)) == 0) return;
  slot->second.bytes -= kNameOverheadBytes + key.bytes.size();
  buffers_->names -= kNameOverheadBytes + key.bytes.size();
  if (slot->second.all.empty()) settled.erase(slot);
}

void ShardSnapshot::before_change(int db, const Key& key, const Entry* entry, ChangedBy by) {
  if (by == ChangedBy::kKeyspace || entry == nullptr) return;
  const std::optional<int> db_then = database_ahead(db, key);
  if (!db_then) return;
  Database& database = databases_[static_cast<size_t>(*db_then)];
  if (!settle(database, key) || reader(*db_then).is_expired(*entry)) return;
  if (entry->is_cold()) return put_aside_stub(*db_then, *entry);
  if (rdb::SlicedRecord::suits(*entry, *keyspace_))
    return put_aside_sliced(database, key.bytes, *entry);
  std::vector<rdb::KeyRecords>& pieces = database.put_aside;
  if (pieces.empty() || pieces.back().size() >= kPutAsidePieceBytes) pieces.emplace_back(form_);
  rdb::KeyRecords& piece = pieces.back();
  const size_t before = piece.size();
  piece.add(key.bytes, *entry, *keyspace_, now_ms_);
  charge(static_cast<int64_t>(piece.size() - before));
}

void ShardSnapshot::put_aside_sliced(Database& database, Bytes name, const Entry& entry) {
  database.sliced.push_back(rdb::SlicedRecord::of(name, entry, *keyspace_, now_ms_, form_,
                                                  [this](int64_t bytes) { charge(bytes); }));
}

void ShardSnapshot::put_aside_stub(int db, const Entry& stub) {
  cold_.emplace_back(*keyspace_, db, stub);
  const size_t bytes = kStubOverheadBytes + stub.key().size() + stub.expanded_size();
  cold_bytes_ += bytes;
  charge(static_cast<int64_t>(bytes));
}

ColdKeys ShardSnapshot::take_cold() {
  if (has_stubs_aside()) buffers_->values -= cold_bytes_.exchange(0);
  return std::exchange(cold_, {});
}

void ShardSnapshot::charge(int64_t bytes) {
  buffers_->values += static_cast<uint64_t>(bytes);
  if (bytes > 0) on_put_aside_();
}

bool ShardSnapshot::take_put_aside(int64_t budget_us, int* db, rdb::KeyRecords* records) {
  for (size_t i = 0; i < databases_.size() && !begun_; i++) {
    Database& database = databases_[i];
    if (!database.put_aside.empty()) {
      *db = static_cast<int>(i);
      *records = std::move(database.put_aside.back());
      database.put_aside.pop_back();
      buffers_->values -= records->size();
      return true;
    }
    if (database.sliced.empty()) continue;
    begun_ = std::move(database.sliced.back());
    begun_db_ = static_cast<int>(i);
    database.sliced.pop_back();
    buffers_->values_max = values_limit_beside(begun_->value_bytes());
  }
  if (!begun_) return false;
  *db = begun_db_;
  begun_->take_slice(budget_us, records);
  if (records->is_cut()) return true;
  begun_.reset();
  buffers_->values_max = UINT64_MAX;
  return true;
}

bool ShardSnapshot::is_settled(const Database& database, const Key& key) {
  const auto slot = database.settled.find(slot_of(key.position));
  return slot != database.settled.end() && slot->second.all.contains(std::string(key.bytes));
}

void ShardSnapshot::forget_passed(Database& database) {
  auto& settled = database.settled;
  if (!database.done) database.progress.pause_at(database.cursor);
  const auto ahead =
      database.done ? settled.end() : settled.lower_bound(scan_cursor_slot(database.cursor));
  for (auto slot = settled.begin(); slot != ahead; slot = settled.erase(slot))
    buffers_->names -= slot->second.bytes;
}

bool ShardSnapshot::walk(int64_t budget_us, int* db, rdb::KeyRecords* records) {
  if (take_put_aside(budget_us, db, records)) return true;
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const uint64_t end = scan_cursor_at(keyspace_->first_slot() + keyspace_->slot_count());
  for (size_t i = 0; i < databases_.size(); i++) {
    Database& database = databases_[i];
    *db = static_cast<int>(i);
    if (database.done) continue;
    const auto save = [&](Bytes name, const Entry& entry) {
      const Key key(name);
      if (database.progress.has_passed(key.position) || is_settled(database, key)) return;
      if (entry.is_cold()) {
        cold_.emplace_back(*keyspace_, *db, entry);
      } else if (rdb::SlicedRecord::suits(entry, *keyspace_)) {
        put_aside_sliced(database, name, entry);
      } else {
        records->add(name, entry, *keyspace_, now_ms_);
      }
    };
    do {
      database.cursor = reader(*db).scan(database.cursor, kKeysAtOnce, save);
      database.done = database.cursor == end;
    } while (!database.done && monotonic_clock_us() < deadline_us &&
             records->size() < rdb::KeyRecords::kBytesMax);
    forget_passed(database);
    return true;
  }
  return false;
}

}  // namespace cobnut
