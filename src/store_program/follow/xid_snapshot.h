// Which transactions a query of PostgreSQL can see.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store_program {

struct XidSnapshot {
  uint32_t xmax = 0;              // neither this transaction nor a later one has ended
  std::vector<uint32_t> running;  // sorted

  // The stream has only 32 bits of an xid, so they are compared on a circle.
  bool shows(uint32_t xid) const {
    return static_cast<int32_t>(xid - xmax) < 0 && !std::ranges::binary_search(running, xid);
  }
};

// Reads `xmin:xmax:xid,xid`, which is the text of pg_current_snapshot().
inline std::optional<XidSnapshot> parse_snapshot(Bytes text) {
  std::vector<uint32_t> xids;
  while (!text.empty()) {
    const Bytes digits = take_until(text, xids.size() < 2 ? ':' : ',');
    const std::optional<uint64_t> xid = parse_uint(digits);
    if (!xid) return std::nullopt;
    xids.push_back(*xid);
  }
  if (xids.size() < 2) return std::nullopt;
  std::sort(xids.begin() + 2, xids.end());
  return XidSnapshot{xids[1], {xids.begin() + 2, xids.end()}};
}

}  // namespace cobnut::store_program
