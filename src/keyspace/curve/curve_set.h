// The curves that the shards feed. Each key counts for at most one. The set changes only while all
// shards are held.
#pragma once

#include <array>
#include <memory>

#include "keyspace/curve/curve.h"
#include "keyspace/values/entry.h"

namespace cobnut {

struct CurveSet {
  std::array<std::unique_ptr<curve::Curve>, kMapNumbers> by_map;  // kNoMap: that of maxmemory
  // The maps with a limit or a tier. Another maxmemory would not change which keys they have.
  MapSet apart = 0;

  curve::Curve* of_keys_in(MapNumber map) const {
    return by_map[(apart & map_bit(map)) != 0 ? map : kNoMap].get();
  }
};

}  // namespace cobnut
