#include "persist/dump/moment.h"

#include <utility>

#include "base/clock.h"
#include "keyspace/nothing_due.h"
#include "keyspace/table/scan.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

constexpr size_t kKeysAtOnce = 32;              // between two looks at the clock
constexpr size_t kRecordsBytesMax = 256 << 10;  // given at once
constexpr size_t kNameOverheadBytes = 64;       // a node of the set with its string, and a bucket

}  // namespace

void MomentOfShard::begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form,
                          SaveBuffers& buffers) {
  keyspace_ = &keyspace;
  buffers_ = &buffers;
  form_ = form;
  now_ms_ = now_ms;
  keyspace.hold_tables();
  databases_.clear();
  databases_.resize(static_cast<size_t>(keyspace.databases()));
  for (int db = 0; db < keyspace.databases(); db++) {
    Database& database = databases_[static_cast<size_t>(db)];
    database.cursor = scan_cursor_at(keyspace.first_slot());
    database.done = keyspace.held_size(db) == 0;
  }
}

std::vector<MomentOfShard::Database> MomentOfShard::end() {
  if (keyspace_ != nullptr) keyspace_->release_tables();
  for (const Database& database : databases_) {
    for (const rdb::KeyRecords& piece : database.put_aside) buffers_->values -= piece.size();
    for (const auto& [slot, names] : database.settled) buffers_->names -= names.bytes;
  }
  return std::exchange(databases_, {});
}

bool MomentOfShard::before_change(const Key& key) {
  bool has_put_aside = false;
  for (size_t db = 0; db < databases_.size(); db++) {
    Database& database = databases_[db];
    if (!database.done && !database.progress.has_passed(key.position))
      has_put_aside |= settle(static_cast<int>(db), database, key);
  }
  return has_put_aside;
}

bool MomentOfShard::settle(int db, Database& database, const Key& key) {
  Names& names = database.settled[slot_of(key.position)];
  if (!names.all.emplace(key.bytes).second) return false;
  names.bytes += kNameOverheadBytes + key.bytes.size();
  buffers_->names += kNameOverheadBytes + key.bytes.size();

  const NothingDue still(*keyspace_, now_ms_ == 0);
  const Found found = keyspace_->peek_held(db, key);
  if (!found) return false;  // made after the moment
  std::vector<rdb::KeyRecords>& pieces = database.put_aside;
  if (pieces.empty() || pieces.back().size() >= kRecordsBytesMax) pieces.emplace_back(form_);
  rdb::KeyRecords& piece = pieces.back();
  const size_t before = piece.size();
  piece.add(key.bytes, *found.entry, *keyspace_, now_ms_);
  buffers_->values += piece.size() - before;
  return piece.size() > before;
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
  const NothingDue still(*keyspace_, now_ms_ == 0);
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
      database.cursor = keyspace_->scan_held(*db, database.cursor, kKeysAtOnce, save);
      database.done = database.cursor == end;
    } while (!database.done && monotonic_clock_us() < deadline_us &&
             records->size() < kRecordsBytesMax);
    forget_passed(database);
    return true;
  }
  return false;
}

}  // namespace cobnut
