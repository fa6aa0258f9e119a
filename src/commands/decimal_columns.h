// Increments of values that a store keeps in a `numeric` column. Binary arithmetic would leave
// stray digits there: 5200.00 + 10.43 = 5210.43000000000000016.
#pragma once

#include <optional>
#include <string>

#include "server_state/server.h"

namespace cobnut {

// Returns the scale of the column, as add_decimals() takes it, or nullopt if the column is not
// known to hold decimals. `field` is ignored for a string.
std::optional<int> scale_of_column(const Context& cx, const Key& key, Bytes field);

inline std::optional<int> decimal_scale(const Context& cx, const Key& key, Bytes field = {}) {
  if (!cx.server.write_guards.has(WriteGuard::kStores)) return std::nullopt;
  return scale_of_column(cx, key, field);
}

// Returns the text of `value` + `increment`. `binary_sum` serves if one of them is hexadecimal.
std::string decimal_sum(Bytes value, Bytes increment, int scale, long double binary_sum);

}  // namespace cobnut
