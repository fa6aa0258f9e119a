// A read-only view of one database of a Keyspace. It removes no key, counts no hit and no use, and
// notifies no listener. So a listener may use it in the middle of a change. An expired key is not
// found, but is not removed either.
//
// Owner: the thread that holds the shard. The next change of the keyspace invalidates the view.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/hash.h"
#include "keyspace/values/entry.h"

namespace cobnut {

class Keyspace;

// A Unix time so early that no key or member counts as expired.
constexpr int64_t kBeforeAllExpiry = 0;

class KeyReader {
 public:
  // Returns a view that also shows the keys that have expired but are not removed yet.
  KeyReader with_expired() const { return {keyspace_, table_, db_, kBeforeAllExpiry}; }

  const Entry* find(const Key& key) const;  // returns nullptr if the key does not exist
  // As in Redis, a key is still alive during the millisecond of its deadline.
  bool is_expired(const Entry& entry) const {
    return (entry.has_expiry() && now_ms_ > entry.expiry_ms()) ||
           (entry.map() != kNoMap && has_idled_too_long(entry));
  }

  // -- iteration
  // `visit` must not change the keyspace. For a walk in steps that visits no key twice, see
  // sliced_walk.h.
  using Visit = std::function<void(Bytes key, const Entry& entry)>;
  // Runs one step of SCAN over the hash slots of this shard, and visits about `count` keys. Returns
  // the next cursor (scan.h), which may point into the next shard, or kScanEnd after slot 16383.
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const;
  void for_each(const Visit& visit) const;
  // Visits the keys that have this position, which are nearly always one or none.
  void for_each_at(Position position, const Visit& visit) const;
  void for_each_in_slot(uint32_t slot, size_t limit, const Visit& visit) const;

  // -- functions that also see the keys that have expired but are not removed yet
  // Picks each key with the same probability. Returns false if the database is empty.
  bool random_key(uint64_t random, std::string* key) const;
  uint32_t keys_in_slot(uint32_t slot) const;
  // Returns the key count of each hash slot of the shard, starting with its first slot. This is
  // faster than calling keys_in_slot() for each.
  std::vector<uint32_t> keys_by_slot() const;

 private:
  friend class Keyspace;
  KeyReader(const Keyspace& keyspace, const Table* table, int db, int64_t now_ms)
      : keyspace_(keyspace), table_(table), db_(db), now_ms_(now_ms) {}

  bool has_idled_too_long(const Entry& entry) const;
  uint64_t end_cursor() const;

  const Keyspace& keyspace_;
  const Table* table_;  // nullptr if the database has no table, and so no keys
  int db_;
  int64_t now_ms_;
};

}  // namespace cobnut
