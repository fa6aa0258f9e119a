#ifdef COBNUT_HAS_MYSQL

#include "store_program/sql/mysql/values.h"

#include <charconv>

#include "base/numbers.h"

namespace cobnut::store_program {
namespace {

constexpr unsigned kBinaryCharset = 63;
constexpr int kMysqlVectorType = 242;    // MySQL 9's VECTOR type, which libmariadb does not know
constexpr int64_t kUtf8mb4BytesMax = 4;  // most bytes per character

// 0: the type is no integer.
int bits_of_integer(enum_field_types type) {
  switch (type) {
    case MYSQL_TYPE_TINY:
      return 8;
    case MYSQL_TYPE_SHORT:
      return 16;
    case MYSQL_TYPE_INT24:
      return 24;
    case MYSQL_TYPE_LONG:
      return 32;
    case MYSQL_TYPE_LONGLONG:
      return 64;
    default:
      return 0;
  }
}

// MariaDB's UUID and INET6 are sent as strings. So does ENUM, which is not sorted as it is
// compared.
Column column_of_string(const MYSQL_FIELD& field) {
  MARIADB_CONST_STRING type{};
  mariadb_field_attr(&type, &field, MARIADB_FIELD_ATTR_DATA_TYPE_NAME);
  if (Bytes(type.str, type.length) == "uuid") return {field.name, Column::kUuid};
  if (type.length > 0 || (field.flags & (ENUM_FLAG | SET_FLAG)))
    return {field.name, Column::kOther};
  const int64_t bytes = field.length;
  const bool is_padded = field.type == MYSQL_TYPE_STRING;
  if (field.charsetnr == kBinaryCharset) return {field.name, Column::kBytes, bytes, is_padded};
  return {.name = field.name,
          .type = Column::kText,
          .limit = bytes / kUtf8mb4BytesMax,
          .is_padded = is_padded,
          .is_loose = true};
}

// Where a fetch puts one cell. A longer text needs a second call.
struct FetchedCell {
  alignas(uint64_t) char bytes[64];
  unsigned long length;
  my_bool is_null;
};

// The library would print a FLOAT with six digits, and fill a ZEROFILL key with zeros.
enum_field_types fetched_type(enum_field_types type) {
  if (bits_of_integer(type) > 0) return MYSQL_TYPE_LONGLONG;
  return type == MYSQL_TYPE_FLOAT || type == MYSQL_TYPE_DOUBLE ? type : MYSQL_TYPE_STRING;
}

std::string text_of_number(const MYSQL_BIND& bind, const FetchedCell& cell) {
  if (bind.buffer_type == MYSQL_TYPE_DOUBLE) return format_double(load_as<double>(cell.bytes));
  if (bind.buffer_type == MYSQL_TYPE_LONGLONG) {
    return bind.is_unsigned ? std::to_string(load_as<uint64_t>(cell.bytes))
                            : to_text(load_as<int64_t>(cell.bytes));
  }
  char text[kDoubleTextMax];
  return {text, std::to_chars(text, std::end(text), load_as<float>(cell.bytes)).ptr};
}

Column column_without_value_type(const MYSQL_FIELD& field) {
  if (const int bits = bits_of_integer(field.type)) {
    return {.name = field.name,
            .type = Column::kInteger,
            .limit = INT64_MAX >> (64 - bits),
            .is_unsigned = (field.flags & UNSIGNED_FLAG) != 0};
  }
  if (static_cast<int>(field.type) == kMysqlVectorType)
    return {.name = field.name, .type = Column::kOpaque, .is_vector = true};
  switch (field.type) {
    case MYSQL_TYPE_STRING:
    case MYSQL_TYPE_VAR_STRING:
    case MYSQL_TYPE_TINY_BLOB:
    case MYSQL_TYPE_BLOB:
    case MYSQL_TYPE_MEDIUM_BLOB:
    case MYSQL_TYPE_LONG_BLOB:
      return column_of_string(field);
    case MYSQL_TYPE_NEWDECIMAL: {
      const size_t sign_and_point = !(field.flags & UNSIGNED_FLAG) + (field.decimals > 0);
      const size_t digits = field.length - field.decimals - sign_and_point;
      return {.name = field.name, .form = {KeyForm::kDecimal, field.decimals, digits}};
    }
    case MYSQL_TYPE_DATE:
      return {.name = field.name, .form = {KeyForm::kDate}};
    case MYSQL_TYPE_TIME:
      return {.name = field.name, .form = {KeyForm::kTime, field.decimals}};
    case MYSQL_TYPE_DATETIME:
      return {.name = field.name,
              .type = Column::kTimestamp,
              .form = {KeyForm::kDateTime, field.decimals}};
    case MYSQL_TYPE_TIMESTAMP:
      return {.name = field.name,
              .type = Column::kInstant,
              .form = {KeyForm::kDateTime, field.decimals}};
    case MYSQL_TYPE_BIT:
    case MYSQL_TYPE_GEOMETRY:
      return {field.name, Column::kOpaque};
    default:
      return {field.name, Column::kOther};
  }
}

// BOOLEAN is another name for TINYINT(1). Only MariaDB tells which geometry a column has.
ColumnType::Kind value_kind_of(const MYSQL_FIELD& field, const Column& column) {
  MARIADB_CONST_STRING name{}, format{};
  mariadb_field_attr(&name, &field, MARIADB_FIELD_ATTR_DATA_TYPE_NAME);
  mariadb_field_attr(&format, &field, MARIADB_FIELD_ATTR_FORMAT_NAME);
  if ((field.type == MYSQL_TYPE_TINY || field.type == MYSQL_TYPE_BIT) && field.length == 1)
    return ColumnType::kBoolean;
  if (field.type == MYSQL_TYPE_TIME) return ColumnType::kInterval;
  if (field.type == MYSQL_TYPE_DATE || column.is_time()) return ColumnType::kTimestamp;
  if (column.type == Column::kInteger || column.has_form() || field.type == MYSQL_TYPE_FLOAT ||
      field.type == MYSQL_TYPE_DOUBLE || field.type == MYSQL_TYPE_YEAR)
    return ColumnType::kNumber;
  if (field.type == MYSQL_TYPE_GEOMETRY) {
    const bool may_be_point = name.length == 0 || Bytes(name.str, name.length) == "point";
    return may_be_point ? ColumnType::kPoint : ColumnType::kOther;
  }
  if (field.flags & ENUM_FLAG) return ColumnType::kEnum;
  if (column.type == Column::kUuid) return ColumnType::kUuid;
  return column.type == Column::kText && format.length == 0 ? ColumnType::kText
                                                            : ColumnType::kOpaque;
}

}  // namespace

Column column_of_field(const MYSQL_FIELD& field) {
  Column column = column_without_value_type(field);
  column.value_type.kind = value_kind_of(field, column);
  if (column.is_enum()) column.is_loose = true;
  return column;
}

// The server may compare a number with a text as two doubles, which lose digits.
MYSQL_BIND bind_parameter(const std::string* text, Column::Type type, uint64_t& number) {
  if (!text) return {.buffer_type = MYSQL_TYPE_NULL};
  if (type == Column::kInteger) {
    const std::optional<int64_t> with_sign = parse_int(*text);
    if (const std::optional<uint64_t> bits = with_sign ? *with_sign : parse_uint(*text)) {
      number = *bits;
      return {.buffer = &number, .buffer_type = MYSQL_TYPE_LONGLONG, .is_unsigned = !with_sign};
    }
  }
  const bool is_binary = type == Column::kBytes || type == Column::kOpaque;
  return {.buffer = const_cast<char*>(text->data()),
          .buffer_length = text->size(),
          .buffer_type = is_binary                  ? MYSQL_TYPE_BLOB
                         : type == Column::kDecimal ? MYSQL_TYPE_NEWDECIMAL
                                                    : MYSQL_TYPE_STRING};
}

bool fetch_stored_rows(MYSQL_STMT* statement, std::vector<Cells>& rows) {
  const MYSQL_FIELD* fields = mariadb_stmt_fetch_fields(statement);
  std::vector<FetchedCell> cells(mysql_stmt_field_count(statement));
  std::vector<MYSQL_BIND> binds(cells.size());
  for (size_t i = 0; i < cells.size(); i++) {
    binds[i] = {.length = &cells[i].length,
                .is_null = &cells[i].is_null,
                .buffer = cells[i].bytes,
                .buffer_length = sizeof(cells[i].bytes),
                .buffer_type = fetched_type(fields[i].type),
                .is_unsigned = (fields[i].flags & UNSIGNED_FLAG) != 0};
  }
  if (mysql_stmt_bind_result(statement, binds.data())) return false;
  int status = 0;
  while ((status = mysql_stmt_fetch(statement)) == 0 || status == MYSQL_DATA_TRUNCATED) {
    Cells& row = rows.emplace_back(cells.size());
    for (size_t i = 0; i < cells.size(); i++) {
      const FetchedCell& cell = cells[i];
      if (cell.is_null) continue;
      if (binds[i].buffer_type != MYSQL_TYPE_STRING) {
        row[i] = text_of_number(binds[i], cell);
      } else if (cell.length < sizeof(cell.bytes)) {
        row[i].emplace(cell.bytes, cell.length);
      } else {
        MYSQL_BIND whole = binds[i];
        whole.buffer = row[i].emplace(cell.length, '\0').data();
        whole.buffer_length = cell.length;
        if (mysql_stmt_fetch_column(statement, &whole, i, 0) != 0) return false;
      }
    }
  }
  return status == MYSQL_NO_DATA;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
