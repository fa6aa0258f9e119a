#include "search/columns/tables.h"

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "search/schema/keywords.h"

namespace cobnut::search {
namespace {

using enum ColumnType::Kind;

// A prefix within a nested map leads to that map's table alone.
bool covers_table(const Definition& definition, const TypedTable& table,
                  std::span<const TypedTable> all) {
  return std::ranges::any_of(definition.prefixes, [&](Bytes prefix) {
    const auto owner = std::ranges::find_if(
        all, [&](const TypedTable& each) { return prefix.starts_with(each.prefix); });
    return table.prefix.starts_with(prefix) ||
           (owner != all.end() && owner->prefix == table.prefix);
  });
}

const TypedColumn* column_named(const TypedTable& table, Bytes name) {
  const auto found = std::ranges::find(table.columns, name, &TypedColumn::name);
  return found == table.columns.end() ? nullptr : &*found;
}

bool is_numeric_kind(ColumnType::Kind kind) { return kind >= kNumber && kind <= kMoney; }

bool needs_conversion(const Field& field, const ColumnType& type) {
  return type.is_array || (field.type == FieldType::kNumeric && is_numeric_kind(type.kind)) ||
         (field.type == FieldType::kTag && type.kind == kBoolean) ||
         (field.type == FieldType::kGeo && type.kind == kPoint);
}

bool can_fill(const ColumnType& type, FieldType field) {
  if (field == FieldType::kText || field == FieldType::kTag) return true;
  if (type.kind == kText || type.kind == kOpaque) return true;
  if (field == FieldType::kNumeric) return is_numeric_kind(type.kind);
  if (field == FieldType::kGeo) return type.kind == kPoint;
  return type.is_array ? type.kind == kNumber : type.kind == kVector || type.kind == kHalfVector;
}

std::string fitting_field_type(const ColumnType& type) {
  for (const FieldType field : {FieldType::kNumeric, FieldType::kGeo, FieldType::kVector}) {
    if (can_fill(type, field)) return std::string(name_of(field));
  }
  return "TAG";
}

std::string name_in_warning(Bytes name) { return "'" + printable(name, 100) + "'"; }

// Empty: the column fits the field.
std::string misfit_of(const Field& field, const TypedColumn& column) {
  const ColumnType& type = column.type;
  const std::string head = "the column " + name_in_warning(column.name) + " has the type " +
                           printable(column.type_name, 100);
  if (!can_fill(type, field.type)) {
    return head + ", which cannot be " + std::string(name_of(field.type)) +
           ", so rows with a value are not indexed. Index it as " + fitting_field_type(type) +
           ", or convert it in a view";
  }
  const bool has_dimensions = (type.kind == kVector || type.kind == kHalfVector) && type.size > 0;
  if (field.type != FieldType::kVector || !has_dimensions || type.size == field.vector.dimensions)
    return {};
  return formatted("{}, so rows with a value are not indexed. Give the field DIM {}", head,
                   type.size);
}

// Other keys than rows may have the field, unless each prefix lies within a table's map.
bool no_key_can_have(const Definition& definition, const Field& field,
                     std::span<const TypedTable> all) {
  const auto is_of_table = [&](Bytes prefix) {
    return std::ranges::any_of(
        all, [&](const TypedTable& each) { return prefix.starts_with(each.prefix); });
  };
  return std::ranges::all_of(definition.prefixes, is_of_table) &&
         std::ranges::none_of(all, [&](const TypedTable& each) {
           return definition.on == KeyType::kHash && covers_table(definition, each, all) &&
                  column_named(each, field.identifier) != nullptr;
         });
}

std::string absence_of(const Field& field, const TypedTable& table) {
  const auto is_alike = [&](const TypedColumn& column) {
    return equal_ignore_case(column.name, field.identifier);
  };
  const auto alike = std::ranges::find_if(table.columns, is_alike);
  return "the map has no column " + name_in_warning(field.identifier) + ". " +
         (alike != table.columns.end()
              ? "Spell it " + name_in_warning(alike->name)
              : "Correct the name, or add the column to the table and to the map's columns");
}

}  // namespace

std::vector<TypedTable> tables_for(const Definition& definition, std::span<const TypedTable> all) {
  std::vector<TypedTable> tables;
  for (const TypedTable& table : all) {
    if (definition.on != KeyType::kHash || !covers_table(definition, table, all)) continue;
    TypedTable& kept = tables.emplace_back(TypedTable{table.prefix, table.key_start, {}});
    for (const TypedColumn& column : table.columns) {
      const bool is_converted = std::ranges::any_of(definition.fields, [&](const Field& field) {
        return field.identifier == column.name && needs_conversion(field, column.type);
      });
      if (is_converted || column.key_pieces > 0) {
        kept.columns.push_back(
            {column.name, is_converted ? column.type : ColumnType(), column.key_pieces, {}});
      }
    }
  }
  return tables;
}

std::vector<std::string> unfillable_fields(const Definition& definition, const TypedTable& table,
                                           std::span<const TypedTable> all) {
  std::vector<std::string> warnings;
  if (!covers_table(definition, table, all)) return warnings;
  const std::string of_index = " of the index " + name_in_warning(definition.name) + ": ";
  for (const Field& field : definition.fields) {
    const bool is_absent = no_key_can_have(definition, field, all);
    if (definition.on != KeyType::kHash) {
      if (!is_absent) break;
      return {"no row can fill the fields" + of_index + "rows are hashes. Create it ON HASH"};
    }
    const TypedColumn* const column = column_named(table, field.identifier);
    const std::string cause = column != nullptr ? misfit_of(field, *column)
                              : is_absent       ? absence_of(field, table)
                                                : "";
    if (cause.empty()) continue;
    warnings.push_back("no row can fill the field " + name_in_warning(field.name));
    warnings.back().append(of_index).append(cause);
  }
  return warnings;
}

}  // namespace cobnut::search
