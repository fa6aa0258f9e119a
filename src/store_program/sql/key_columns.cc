#include "store_program/sql/key_columns.h"

#include <algorithm>

#include "store_program/driver.h"
#include "store_program/hex.h"

namespace cobnut::store_program {
namespace {

// Removes the first part and its separator from `rest`. nullopt: there is no separator.
std::optional<Bytes> take_key_part(Bytes& rest, const KeyForm& form = {}) {
  size_t end = rest.find(kKeySeparator);
  for (size_t i = 0; i < form.colons() && end != Bytes::npos; i++)
    end = rest.find(kKeySeparator, end + 1);
  if (end == Bytes::npos) return std::nullopt;
  const Bytes part = rest.substr(0, end);
  rest.remove_prefix(end + 1);
  return part;
}

std::optional<std::string> key_of_row(std::span<const Column> columns, const Cells& row) {
  std::string key;
  for (size_t i = 0; i < columns.size(); i++) {
    if (!row[i]) return std::nullopt;
    const std::string part = columns[i].form.key_of(*row[i]);
    key += part;
    if (i + 1 == columns.size()) break;
    const size_t separators = std::ranges::count(part, kKeySeparator);
    if (separators != columns[i].form.colons()) return std::nullopt;
    key += kKeySeparator;
  }
  return key;
}

}  // namespace

std::vector<Column::Type> KeyColumns::types() const {
  std::vector<Column::Type> types(size());
  std::ranges::transform(columns, types.begin(), &Column::type);
  return types;
}

bool KeyColumns::is_loose() const { return std::ranges::any_of(columns, &Column::is_loose); }

bool KeyColumns::fits(Bytes key) const {
  if (key.size() > kColumnKeyBytesMax) return false;
  for (size_t i = 0; i + 1 < size(); i++) {
    const std::optional<Bytes> part = take_key_part(key, columns[i].form);
    if (!part || !columns[i].fits(*part)) return false;
  }
  return columns.back().fits(key);
}

bool KeyColumns::fits_keys_after(Bytes prefix) const {
  for (size_t i = 0; i + 1 < size(); i++) {
    const std::optional<Bytes> part = take_key_part(prefix, columns[i].form);
    if (!part) return columns[i].fits_keys_after(prefix);
    if (!columns[i].fits(*part)) return false;
  }
  return columns.back().fits_keys_after(prefix);
}

std::string KeyColumns::fitting_keys() const {
  return cobnut::join(columns, "; then " + in_quotes({&kKeySeparator, 1}) + " and ",
                      [](const Column& column) { return column.fitting_keys(); });
}

std::string KeyColumns::name() const {
  std::string names = in_quotes(columns[0].name);
  for (size_t i = 1; i < size(); i++) names += ", " + in_quotes(columns[i].name);
  return size() == 1 ? "column " + names : "column list (" + names + ")";
}

bool KeyColumns::has(Bytes name) const {
  return std::ranges::count(columns, name, &Column::name) > 0;
}

std::map<std::string, std::string> KeyColumns::fields_of(Bytes key) const {
  std::map<std::string, std::string> fields;
  for (const Column& column : columns)
    fields[column.name] = &column == &columns.back() ? key : *take_key_part(key, column.form);
  return fields;
}

std::vector<std::string> KeyColumns::names_of_pieces() const {
  std::vector<std::string> names;
  for (const Column& column : columns)
    names.insert(names.end(), 1 + column.form.colons(), column.name);
  return names;
}

void KeyColumns::bind(const std::string& key, Parameters& parameters, ParameterTexts& texts) const {
  if (size() == 1 && !columns[0].has_form()) return parameters.push_back(&key);
  Bytes rest = key;
  for (const Column& column : columns) {
    std::string& part =
        texts.emplace_back(&column == &columns.back() ? rest : *take_key_part(rest, column.form));
    if (column.form.kind == KeyForm::kZonedDateTime) part += 'Z';
    parameters.push_back(&part);
  }
}

void KeyColumns::join(std::span<Cells> rows) const {
  if (size() == 1 && !columns[0].has_form()) return;
  for (Cells& row : rows) {
    row[0] = key_of_row(columns, row);
    row.erase(row.begin() + 1, row.begin() + std::ssize(columns));
  }
}

// It is a key whose earlier parts are hexadecimal, so that they cannot contain the separator.
std::string KeyColumns::position_of(const Cells& row) const {
  std::string position;
  for (size_t i = 0; i + 1 < size(); i++) position += to_hex(*row[i]) + kKeySeparator;
  return position + *row[size() - 1];
}

std::optional<std::vector<std::string>> KeyColumns::parse_position(Bytes position) const {
  std::vector<std::string> parts;
  while (parts.size() + 1 < size()) {
    const std::optional<Bytes> hex = take_key_part(position);
    std::optional<std::string> part = hex ? from_hex(*hex) : std::nullopt;
    if (!part) return std::nullopt;
    parts.push_back(std::move(*part));
  }
  parts.emplace_back(position);
  return parts;
}

}  // namespace cobnut::store_program
