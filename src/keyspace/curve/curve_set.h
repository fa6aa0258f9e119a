// The hit ratio curves to which the shards report their sampled keys. Each key counts for at most
// one curve. The set changes only while all shards are held.
#pragma once

#include <array>
#include <memory>

#include "keyspace/curve/curve.h"
#include "keyspace/values/entry.h"

namespace cobnut {

struct CurveSet {
  // The curve of each map. The element kNoMap is the curve for maxmemory.
  std::array<std::unique_ptr<curve::Curve>, kMapNumbers> by_map;
  // The maps that have their own limit or use the tier. Their keys do not count for the curve of
  // maxmemory, because another maxmemory would not change which keys they hold.
  MapSet apart = 0;

  curve::Curve* of_keys_in(MapNumber map) const {
    return by_map[(apart & map_bit(map)) != 0 ? map : kNoMap].get();
  }
};

}  // namespace cobnut
