#include "store_program/sql/column.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store_program {
namespace {

constexpr Bytes kZeroUuid = "00000000-0000-0000-0000-000000000000";

bool is_canonical_uuid(Bytes key) {
  std::string shape(key);
  std::ranges::replace_if(
      shape, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); }, '0');
  return shape == kZeroUuid;
}

uint64_t largest_integer(const Column& column) {
  const uint64_t limit = column.limit;
  return column.is_unsigned ? 2 * limit + 1 : limit;
}

}  // namespace

bool is_sql_text(Bytes bytes) { return bytes.find('\0') == Bytes::npos && is_utf8(bytes); }

bool Column::takes(Bytes value) const {
  return type == kBytes || type == kUntyped || type == kOpaque || is_sql_text(value);
}

bool Column::fits(Bytes key) const {
  if (key.size() > kColumnKeyBytesMax) return false;
  if (has_form()) return form.fits(key);
  if (type == kBytes) return is_padded ? std::ssize(key) == limit : std::ssize(key) <= limit;
  if (type == kUuid) return is_canonical_uuid(key);
  if (type == kInteger && is_unsigned) {
    const std::optional<uint64_t> number = parse_uint(key);
    return number && *number <= largest_integer(*this);
  }
  if (type == kInteger) {
    const std::optional<int64_t> number = parse_int(key);
    return number && *number <= limit && *number >= -limit - 1;
  }
  if (is_padded && key.ends_with(' ')) return false;
  const auto begins_character = [](char c) { return (c & 0xc0) != 0x80; };
  return is_sql_text(key) && std::ranges::count_if(key, begins_character) <= limit;
}

// Documents and arrays are left out, since reading them back costs much. So are words, as in an
// enum.
bool Column::may_change(Bytes value) const {
  if (type == kText || type == kBytes) return is_padded || std::ssize(value) > limit;
  if (type == kOpaque || type == kUntyped || value.starts_with('{') || value.starts_with('['))
    return false;
  if (form.kind == KeyForm::kDecimal && !form.is_sqlite) {
    const size_t scale = value.size() - std::min(value.find('.'), value.size() - 1) - 1;
    return scale > form.scale || value.find_first_not_of("-.0123456789") != Bytes::npos;
  }
  if (can_be_key()) return form.kind == KeyForm::kZonedDateTime || !fits(value);
  if (type_sql == "boolean") return value != "t" && value != "f";
  return value.find_first_of("0123456789") != Bytes::npos;
}

bool Column::fits_keys_after(Bytes prefix) const {
  if (has_form()) return form.fits_keys_after(prefix);
  if (type == kBytes && is_padded) return std::ssize(prefix) <= limit;
  const Bytes rest =
      type == kUuid ? kZeroUuid.substr(std::min(prefix.size(), kZeroUuid.size())) : "1";
  return fits(prefix) || fits(std::string(prefix).append(rest));
}

std::string Column::fitting_keys() const {
  if (has_form()) return form.fitting_keys();
  if (type == kUuid) return "UUIDs in lower case, with hyphens";
  if (type == kInteger) {
    return formatted("{}{}, without leading zeros",
                     is_unsigned ? "integers from 0 to " : "integers up to ",
                     largest_integer(*this));
  }
  if (type == kBytes && limit < int64_t{kColumnKeyBytesMax}) {
    return formatted("{}{} bytes", is_padded ? "exactly " : "at most ", limit);
  }
  std::string bytes = formatted("at most {} bytes", kColumnKeyBytesMax);
  if (type == kBytes) return bytes;
  return "UTF-8 text of " + bytes +
         (limit == INT64_MAX ? "" : formatted(" and {} characters", limit)) +
         ", without zero bytes" + (is_padded ? " or a space at its end" : "");
}

}  // namespace cobnut::store_program
