#include "keyspace/key_reader.h"

#include <algorithm>

#include "keyspace/keyspace.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

constexpr size_t kForEachCount = 4096;  // keys asked of scan() at once

}  // namespace

const Entry* KeyReader::find(const Key& key) const {
  const Entry* const entry = table_ == nullptr ? nullptr : table_->peek(key).entry;
  return entry != nullptr && is_expired(*entry) ? nullptr : entry;
}

bool KeyReader::has_idled_too_long(const Entry& entry) const {
  return now_ms_ != kBeforeAllExpiry && now_ms_ > keyspace_.maps().idle_deadline_ms(db_, entry);
}

uint64_t KeyReader::end_cursor() const {
  return scan_cursor_at(keyspace_.first_slot() + keyspace_.slot_count());
}

uint64_t KeyReader::scan(uint64_t cursor, size_t count, const Visit& visit) const {
  if (table_ == nullptr || table_->keys() == 0) return end_cursor();
  return table_->scan(cursor, count, [&](const Entry& entry) {
    if (!is_expired(entry)) visit(entry.key(), entry);
  });
}

void KeyReader::for_each(const Visit& visit) const {
  uint64_t cursor = scan_cursor_at(keyspace_.first_slot());
  do {
    cursor = scan(cursor, kForEachCount, visit);
  } while (cursor != end_cursor());
}

void KeyReader::for_each_at(Position position, const Visit& visit) const {
  if (table_ == nullptr) return;
  table_->visit_position(position, [&](Found found) {
    if (!is_expired(*found.entry)) visit(found->key(), *found.entry);
  });
}

void KeyReader::for_each_in_slot(uint32_t slot, size_t limit, const Visit& visit) const {
  limit = std::min<size_t>(limit, keys_in_slot(slot));
  size_t visited = 0;
  uint64_t cursor = scan_cursor_at(slot);
  while (visited < limit) {
    cursor = scan(cursor, limit - visited, [&](Bytes key, const Entry& entry) {
      if (visited == limit || key_slot(key) != slot) return;
      visited++;
      visit(key, entry);
    });
    // A range of several slots says nothing of the first of them alone before it is done.
    if (cursor == kScanEnd || scan_point(cursor).slot > slot) return;
  }
}

bool KeyReader::random_key(uint64_t random, std::string* key) const {
  if (table_ == nullptr || table_->keys() == 0) return false;
  key->assign(table_->random_entry(random)->key());
  return true;
}

uint32_t KeyReader::keys_in_slot(uint32_t slot) const {
  const bool is_in_shard = slot - keyspace_.first_slot() < keyspace_.slot_count();
  return table_ != nullptr && is_in_shard ? table_->keys_in_slot(slot) : 0;
}

std::vector<uint32_t> KeyReader::keys_by_slot() const {
  return table_ != nullptr ? table_->keys_by_slot() : std::vector<uint32_t>(keyspace_.slot_count());
}

}  // namespace cobnut
