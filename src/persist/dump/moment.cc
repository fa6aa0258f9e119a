#include "persist/dump/moment.h"

#include <utility>

#include "base/clock.h"
#include "keyspace/collection.h"
#include "keyspace/nothing_due.h"
#include "keyspace/scan.h"

namespace cobnut {
namespace {

constexpr size_t kKeysAtOnce = 32;              // between two looks at the clock
constexpr size_t kRecordsBytesMax = 256 << 10;  // given at once

}  // namespace

void MomentOfShard::begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form) {
  keyspace_ = &keyspace;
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
  return std::move(databases_);
}

void MomentOfShard::before_change(const Key& key) {
  for (size_t db = 0; db < databases_.size(); db++) {
    Database& database = databases_[db];
    if (!database.done && !database.progress.has_passed(key.position))
      settle(static_cast<int>(db), database, key);
  }
}

void MomentOfShard::settle(int db, Database& database, const Key& key) {
  if (!database.settled[slot_of(key.position)].emplace(key.bytes).second) return;
  const NothingDue still(*keyspace_, now_ms_ == 0);
  const Found found = keyspace_->peek_held(db, key);
  if (!found) return;  // made after the moment
  if (database.put_aside.empty()) database.put_aside.emplace_back(form_);
  database.put_aside[0].add(key.bytes, *found.entry, *keyspace_, now_ms_);
}

bool MomentOfShard::is_settled(const Database& database, const Key& key) {
  const auto slot = database.settled.find(slot_of(key.position));
  return slot != database.settled.end() && slot->second.contains(std::string(key.bytes));
}

void MomentOfShard::forget_passed(Database& database) {
  auto& settled = database.settled;
  if (database.done) {
    settled.clear();
    return;
  }
  database.progress.rest_at(database.cursor);
  settled.erase(settled.begin(), settled.lower_bound(scan_cursor_slot(database.cursor)));
}

bool MomentOfShard::walk(int64_t budget_us, int* db, rdb::KeyRecords* records) {
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const NothingDue still(*keyspace_, now_ms_ == 0);
  const uint64_t end = scan_cursor_at(keyspace_->first_slot() + keyspace_->slot_count());
  for (size_t i = 0; i < databases_.size(); i++) {
    Database& database = databases_[i];
    *db = static_cast<int>(i);
    if (!database.put_aside.empty()) {
      *records = std::move(database.put_aside[0]);
      database.put_aside.clear();
      return true;
    }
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
