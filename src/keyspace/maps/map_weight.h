// What some keys of a map amount to. Differences wrap around modulo 2^64.
#pragma once

#include <array>
#include <cstdint>

#include "keyspace/values/entry.h"

namespace cobnut {

struct MapWeight {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t evictable = 0;  // keys that STICK has not marked
  uint64_t expiring = 0;   // of those, the keys with a TTL
  // Only with a tier: the keys whose value could go down, with their share of `bytes`; and the
  // stubs, with the size of their values.
  uint64_t tierable = 0, tierable_bytes = 0;
  uint64_t cold = 0, cold_bytes = 0;

  MapWeight operator+(const MapWeight& other) const {
    return {keys + other.keys,           bytes + other.bytes,
            evictable + other.evictable, expiring + other.expiring,
            tierable + other.tierable,   tierable_bytes + other.tierable_bytes,
            cold + other.cold,           cold_bytes + other.cold_bytes};
  }
  MapWeight operator-(const MapWeight& other) const {
    return {keys - other.keys,           bytes - other.bytes,
            evictable - other.evictable, expiring - other.expiring,
            tierable - other.tierable,   tierable_bytes - other.tierable_bytes,
            cold - other.cold,           cold_bytes - other.cold_bytes};
  }
  bool operator==(const MapWeight&) const = default;
};
using MapWeights = std::array<MapWeight, kMapNumbers>;

}  // namespace cobnut
