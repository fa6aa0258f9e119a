// Helpers for tests of maps. They provide a keyspace whose clock the test sets, and a check of the
// maps' key and byte counts.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/keyspace.h"
#include "keyspace/maps/map_reassigner.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "tier/tier.h"

namespace cobnut::testing {

// Builds a table in which the maps have the numbers 1, 2, ... A policy without a name leaves its
// number unused.
inline MapTablePointer map_table_of(const std::vector<MapPolicy>& maps,
                                    std::vector<std::string> refilled = {}) {
  MapPolicies policies;
  std::ranges::copy(maps, policies.begin() + 1);
  return std::make_shared<const MapTable>(policies, std::move(refilled));
}

inline bool could_go_down(const Keyspace& keyspace, const Entry& entry) {
  const Type type = entry.type();
  const bool has_layout = entry.is_packed_hash() && entry.hash_header().layout != kNoLayout;
  const size_t bytes_min = has_layout ? 33 : tier::kValueBytesMin;
  return keyspace.tier() != nullptr && !entry.is_cold() && !entry.has_expiring_fields() &&
         (type == Type::kString || type == Type::kHash || type == Type::kJson) &&
         entry.key().size() <= tier::kKeyBytesMax && entry.plain_size() >= bytes_min &&
         entry.plain_size() <= keyspace.tier()->geometry.value_bytes_max();
}

// Describes a violation of the rules M1 and M2 (keyspace/maps/shard_maps.h), or returns an empty
// string if there is none.
inline std::string fault_in_maps(Keyspace& keyspace) {
  const ShardMaps& maps = keyspace.maps();
  MapWeights sums;
  std::string fault;
  for (int db = 0; db < keyspace.databases(); db++) {
    if (keyspace.size(db) == 0) continue;
    keyspace.reader(db).with_expired().for_each([&](Bytes key, const Entry& entry) {
      const size_t bytes = keyspace.memory_of(db, keyspace.stored(db, Key(key)));
      const bool may_go = !entry.is_sticky();
      const bool is_tierable = could_go_down(keyspace, entry), is_cold = entry.is_cold();
      const MapWeight weight{1,           bytes,
                             may_go,      may_go && entry.has_expiry(),
                             is_tierable, is_tierable ? bytes : 0,
                             is_cold,     is_cold ? entry.plain_size() : 0};
      sums[entry.map()] = sums[entry.map()] + weight;
      if (maps.of(db, entry) != maps.table().match(db, key))
        fault = std::string(key) + " is in the wrong map";
    });
  }
  const auto text = [](const MapWeight& weight) {
    return std::to_string(weight.keys) + " keys, " + std::to_string(weight.bytes) + " bytes, " +
           std::to_string(weight.evictable) + " evictable, " + std::to_string(weight.expiring) +
           " expiring, " + std::to_string(weight.tierable) + " tierable, " +
           std::to_string(weight.cold) + " cold";
  };
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    if (maps.weight(map) == sums[map]) continue;
    fault = "map '" + maps.table()[map].name + "' weighs " + text(maps.weight(map)) + ", not " +
            text(sums[map]);
  }
  return fault;
}

class MapFixture {
 public:
  static constexpr int64_t kStartMs = 1'700'000'040'000;  // falls on a whole minute

  explicit MapFixture(const std::vector<MapPolicy>& maps = {}) {
    keyspace.set_now_ms(kStartMs);
    define(maps);
  }
  ~MapFixture() { CHECK(fault_in_maps(keyspace) == ""); }

  void define(const std::vector<MapPolicy>& maps) { keyspace.set_maps(map_table_of(maps)); }
  void pass(int64_t ms) { keyspace.set_now_ms(keyspace.now_ms() + ms); }
  void run_background() {
    while (keyspace.upkeep().run(1'000'000) || reassigner.run(INT64_MAX)) {
    }
  }
  void set(const std::string& name, int64_t expiry_ms = kNoExpiry, int db = 0) {
    const Key key(name);
    ASSERT(keyspace.put(db, key, keyspace.edit(db, key), string_value("some bytes"), expiry_ms,
                        Event::kSet) == WriteResult::kOk);
  }
  // Stores the keys <prefix>0, <prefix>1, ...
  void fill(const std::string& prefix, int count, int db = 0) {
    for (int i = 0; i < count; i++) set(prefix + std::to_string(i), kNoExpiry, db);
  }
  void remove(const std::string& name) {
    keyspace.remove(0, Key(name), keyspace.peek(0, Key(name)), Event::kDel);
  }
  bool get(const std::string& name) { return static_cast<bool>(keyspace.find(0, Key(name))); }
  bool has(const std::string& name) { return static_cast<bool>(keyspace.peek(0, Key(name))); }
  uint64_t keys_of(MapNumber map) const { return keyspace.maps().weight(map).keys; }

  PagePool pages;
  Keyspace keyspace{0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), kStartMs};
  MapReassigner reassigner{keyspace};
};

}  // namespace cobnut::testing
