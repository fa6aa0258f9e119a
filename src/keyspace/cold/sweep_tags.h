// The tags by which a segment of the tier tells which keys a sweep could evict there (T8). Each map
// has one tag for its keys with a TTL, and one for the others. So the tags stay right when a policy
// changes. Pure.
#pragma once

#include "keyspace/values/entry.h"
#include "tier/segments.h"

namespace cobnut {

static_assert(sizeof(tier::Tags) == 2 * sizeof(MapSet));

constexpr tier::Tags sweep_tags(MapNumber map, bool only_expiring) {
  return tier::Tags{map_bit(map)} << kMapNumbers | (only_expiring ? 0 : map_bit(map));
}

// Nothing watches the changes of a key outside of maps, so it has both tags.
inline tier::Tags sweep_tags_of(const Entry& stub) {
  if (stub.map() == kNoMap) return sweep_tags(kNoMap, false);
  if (stub.is_sticky()) return 0;
  return stub.has_expiry() ? sweep_tags(stub.map(), true) : map_bit(stub.map());
}

}  // namespace cobnut
