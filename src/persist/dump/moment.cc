#include "persist/dump/moment.h"

#include <utility>

#include "base/clock.h"
#include "keyspace/table/scan.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

constexpr size_t kKeysAtOnce = 32;              // between two looks at the clock
constexpr size_t kRecordsBytesMax = 256 << 10;  // given at once
constexpr size_t kNameOverheadBytes = 64;       // a node of the set with its string, and a bucket

}  // namespace

void MomentOfShard::begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form,
                          SaveBuffers& buffers, std::function<void()> on_put_aside) {
  keyspace_ = &keyspace;
  buffers_ = &buffers;
  on_put_aside_ = std::move(on_put_aside);
  form_ = form;
  now_ms_ = now_ms;
  keyspace.pin_tables();
  keyspace.add_listener(this);
  databases_.clear();
  databases_.resize(static_cast<size_t>(keyspace.databases()));
  for (int db = 0; db < keyspace.databases(); db++) {
    Database& database = databases_[static_cast<size_t>(db)];
    database.cursor = scan_cursor_at(keyspace.first_slot());
    database.done = keyspace.size(db) == 0;
  }
}

std::vector<MomentOfShard::Database> MomentOfShard::end() {
  if (keyspace_ != nullptr) {
    keyspace_->unpin_tables();
    keyspace_->remove_listener(this);
  }
  for (const Database& database : databases_) {
    for (const rdb::KeyRecords& piece : database.put_aside) buffers_->values -= piece.size();
    for (const auto& [slot, names] : database.settled) buffers_->names -= names.bytes;
  }
  return std::exchange(databases_, {});
}

KeyReader MomentOfShard::reader(int db) const {
  const KeyReader pinned = keyspace_->pinned_reader(db);
  return now_ms_ == kNothingDue ? pinned.with_expired() : pinned;
}

void MomentOfShard::before_change(int db, const Key& key, const Entry* entry, ChangedBy by) {
  const std::optional<int> db_then = keyspace_->pinned_as(db);
  if (by == ChangedBy::kKeyspace || !db_then) return;
  Database& database = databases_[static_cast<size_t>(*db_then)];
  if (database.done || database.progress.has_passed(key.position)) return;
  Names& names = database.settled[slot_of(key.position)];
  if (!names.all.emplace(key.bytes).second) return;
  names.bytes += kNameOverheadBytes + key.bytes.size();
  buffers_->names += kNameOverheadBytes + key.bytes.size();

  if (entry == nullptr || reader(*db_then).is_due(*entry)) return;
  std::vector<rdb::KeyRecords>& pieces = database.put_aside;
  if (pieces.empty() || pieces.back().size() >= kRecordsBytesMax) pieces.emplace_back(form_);
  rdb::KeyRecords& piece = pieces.back();
  const size_t before = piece.size();
  piece.add(key.bytes, *entry, *keyspace_, now_ms_);
  buffers_->values += piece.size() - before;
  if (piece.size() > before) on_put_aside_();
}

bool MomentOfShard::take_put_aside(int* db, rdb::KeyRecords* records) {
  for (size_t i = 0; i < databases_.size(); i++) {
    std::vector<rdb::KeyRecords>& pieces = databases_[i].put_aside;
    if (pieces.empty()) continue;
    *db = static_cast<int>(i);
    *records = std::move(pieces.back());
    pieces.pop_back();
    buffers_->values -= records->size();
    return true;
  }
  return false;
}

bool MomentOfShard::is_settled(const Database& database, const Key& key) {
  const auto slot = database.settled.find(slot_of(key.position));
  return slot != database.settled.end() && slot->second.all.contains(std::string(key.bytes));
}

void MomentOfShard::forget_passed(Database& database) {
  auto& settled = database.settled;
  if (!database.done) database.progress.rest_at(database.cursor);
  const auto ahead =
      database.done ? settled.end() : settled.lower_bound(scan_cursor_slot(database.cursor));
  for (auto slot = settled.begin(); slot != ahead; slot = settled.erase(slot))
    buffers_->names -= slot->second.bytes;
}

bool MomentOfShard::walk(int64_t budget_us, int* db, rdb::KeyRecords* records) {
  if (take_put_aside(db, records)) return true;
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const uint64_t end = scan_cursor_at(keyspace_->first_slot() + keyspace_->slot_count());
  for (size_t i = 0; i < databases_.size(); i++) {
    Database& database = databases_[i];
    *db = static_cast<int>(i);
    if (database.done) continue;
    const auto save = [&](Bytes name, const Entry& entry) {
      const Key key(name);
      if (!database.progress.has_passed(key.position) && !is_settled(database, key))
        records->add(name, entry, *keyspace_, now_ms_);
    };
    do {
      database.cursor = reader(*db).scan(database.cursor, kKeysAtOnce, save);
      database.done = database.cursor == end;
    } while (!database.done && monotonic_clock_us() < deadline_us &&
             records->size() < kRecordsBytesMax);
    forget_passed(database);
    return true;
  }
  return false;
}

}  // namespace cobnut
