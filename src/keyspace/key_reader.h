// A view of one database of a Keyspace that only reads. It removes no key, counts no hit and no
// use, and tells no listener. So a listener may use it in the middle of a change. A key that has
// expired is not found, and stays where it is.
//
// Owner: the thread that holds the shard. The view is void after the next change of the keyspace.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/hash.h"
#include "keyspace/values/entry.h"

namespace cobnut {

class Keyspace;

// The Unix time at which no key and no member has expired.
constexpr int64_t kBeforeAllExpiry = 0;

class KeyReader {
 public:
  // The same view, which also shows the keys that have expired and are still there.
  KeyReader with_expired() const { return {keyspace_, table_, db_, kBeforeAllExpiry}; }

  const Entry* find(const Key& key) const;  // nullptr: there is no such key
  // As on Redis, a key lives through the millisecond of its deadline.
  bool is_expired(const Entry& entry) const {
    return (entry.has_expiry() && now_ms_ > entry.expiry_ms()) ||
           (entry.map() != kNoMap && has_idled_too_long(entry));
  }

  // -- walks. `visit` must not change the keyspace. sliced_walk.h has one that meets no key twice.
  using Visit = std::function<void(Bytes key, const Entry& entry)>;
  // SCAN over the slots of this shard; scan.h says what a cursor is. Visits about `count` keys.
  // Returns the next cursor, whose scan_cursor_slot() may be in the next shard, or kScanEnd after
  // slot 16383.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;
  void for_each(const Visit& visit) const;
  void for_each_at(Position position, const Visit& visit) const;  // nearly always one key or none
  void for_each_in_slot(uint32_t slot, size_t limit, const Visit& visit) const;

  // -- these include the keys that have expired and are still there
  bool random_key(uint64_t random, std::string* key) const;  // each has the same chance
  uint32_t keys_in_slot(uint32_t slot) const;
  // Of all slots of the shard, from its first. It is faster than asking for each.
  std::vector<uint32_t> keys_by_slot() const;

 private:
  friend class Keyspace;
  KeyReader(const Keyspace& keyspace, const Table* table, int db, int64_t now_ms)
      : keyspace_(keyspace), table_(table), db_(db), now_ms_(now_ms) {}

  bool has_idled_too_long(const Entry& entry) const;
  uint64_t end_cursor() const;

  const Keyspace& keyspace_;
  const Table* table_;  // nullptr: the database has no keys
  int db_;
  int64_t now_ms_;
};

}  // namespace cobnut
