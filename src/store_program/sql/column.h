// A column of the user's table, and which bytes it can hold. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store_program/sql/key_form.h"
#include "store_protocol/column_types.h"

namespace cobnut::store_program {

constexpr size_t kColumnKeyBytesMax = 2'600;  // an entry of PostgreSQL's indexes has 2,704 bytes

using Cells = std::vector<std::optional<std::string>>;  // nullopt is NULL

struct Column {
  // kOpaque is any bytes that are not compared as bytes. kOther is text that the database parses.
  // kInstant is MySQL's TIMESTAMP, whose text depends on the time zone of the session.
  // Only a key of MySQL is kDecimal.
  enum Type : uint8_t {
    kInteger,
    kText,
    kBytes,
    kUuid,
    kTimestamp,
    kInstant,
    kUntyped,
    kOpaque,
    kOther,
    kDecimal
  };
  std::string name;
  Type type = kOther;
  int64_t limit = INT64_MAX;  // the largest signed integer, or the most characters or bytes
  bool is_padded = false;     // values are padded to `limit`, as in char(n) and binary(n)
  bool is_loose = false;      // different bytes may compare equal, as with citext and NOCASE
  bool is_generated = false;
  bool is_unsigned = false;
  KeyForm form;
  size_t key_rank = 0;   // its position in the primary key, from 1
  std::string type_sql;  // PostgreSQL's name of the type
  std::string default_sql = "DEFAULT";
  std::string sized_type_sql;  // as type_sql, with its length or its digits
  bool is_vector = false;      // it has MySQL's type VECTOR
  ColumnType value_type;       // what an index makes of its text

  bool operator==(const Column&) const = default;

  bool is_time() const { return type == kTimestamp || type == kInstant; }
  bool has_form() const { return form.kind != KeyForm::kNone; }
  bool is_enum() const { return value_type.kind == ColumnType::kEnum && !value_type.is_array; }
  bool can_be_key() const { return has_form() || is_enum() || (type != kOpaque && type != kOther); }
  // Whether the bytes may be sent. The database can still refuse them.
  bool takes(Bytes value) const;
  // Whether the column would give the same bytes back.
  bool fits(Bytes key) const;
  // Whether the column may give the value back rounded, or in a spelling that is_same_cell() takes
  // for another value.
  bool may_change(Bytes value) const;
  bool fits_keys_after(Bytes prefix) const;  // whether any key with this prefix fits
  std::string fitting_keys() const;          // describes them, for error messages
};

bool is_sql_text(Bytes bytes);  // UTF-8 without a zero byte

}  // namespace cobnut::store_program
