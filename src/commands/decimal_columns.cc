#include "commands/decimal_columns.h"

#include "base/decimal.h"
#include "base/numbers.h"
#include "server_state/store.h"
#include "store_protocol/store_protocol.h"

namespace cobnut {

std::optional<int> scale_of_column(const Context& cx, const Key& key, Bytes field) {
  const Store* const store = cx.server.maps.store_of_key(cx.keys.db(), key.bytes);
  const auto catalog = store == nullptr || cx.client.replays ? nullptr : store->catalog();
  if (catalog == nullptr) return std::nullopt;
  for (const CatalogColumn& column : catalog->columns) {
    if (column.is_decimal && (!store->has_hashes || column.name == field)) return column.scale;
  }
  return std::nullopt;
}

std::string decimal_sum(Bytes value, Bytes increment, int scale, long double binary_sum) {
  if (std::optional<std::string> sum = add_decimals(value, increment, scale)) return *sum;
  const std::string text = format_long_double(binary_sum);
  return add_decimals(text, "0", scale).value_or(text);
}

}  // namespace cobnut
