// The types of a table's columns, as far as search indexes care. cobnut-store answers TYPES with
// their encoded form, and the server keeps that in a replica set record. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

struct ColumnType {
  // Records hold these numbers, so a new kind goes at the end. An unknown one counts as kText.
  enum Kind : uint8_t {
    kText,
    kNumber,
    kBoolean,
    kTimestamp,  // also a date
    kInterval,   // also a time of day
    kMoney,
    kPoint,
    kVector,
    kHalfVector,
    kEnum,
    kUuid,
    kOpaque,  // bytes, JSON, or an unknown type, which may hold a value for any field
    kOther,   // a type whose text is never a number, a point or a vector
    kKinds,
  };
  Kind kind = kText;
  bool is_array = false;
  uint32_t size = 0;  // the decimals of money, or the dimensions of a vector (0: any)

  bool operator==(const ColumnType&) const = default;
};

struct TypedColumn {
  std::string name;
  ColumnType type;
  // How many of the pieces between the colons of a key it takes. 0: it is a field of the hash.
  uint32_t key_pieces = 0;
  std::string type_name;  // for messages

  bool operator==(const TypedColumn&) const = default;
};
using TypedColumns = std::vector<TypedColumn>;  // The parts of the key come first, in their order.

std::string encode_columns(const TypedColumns& columns);
std::optional<TypedColumns> decode_columns(Bytes text);  // nothing: it is malformed

// The name of a map follows this in the name of its record.
constexpr Bytes kColumnsRecordPrefix = "columns:";

namespace report_tag {
constexpr Bytes kSchema = "schema: ";  // the fields of an index for a mirror, quoted for redis-cli
}  // namespace report_tag

// Quotes a word for redis-cli if it needs that. The result is printable ASCII.
std::string quoted_for_cli(Bytes word);

}  // namespace cobnut
