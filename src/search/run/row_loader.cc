#include "search/run/row_loader.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/numbers.h"
#include "search/columns/column_text.h"
#include "search/expression/value.h"
#include "search/schema/arg_reader.h"
#include "search/text/unicode.h"
#include "types/hash/hash.h"
#include "types/json/print.h"

namespace cobnut::search {
namespace {

constexpr size_t kReservedValuesMax = 4;  // the budget does not count the room of absent values
constexpr size_t kStepsPerValue = 5, kBytesPerStep = 16;
constexpr size_t kStepsPerOpenPath = 2000;  // its cost is unknown, so the clock is read after it

RowValue text_value(Bytes text, Budget& budget) {
  if (!budget.take(text.size()) || !budget.step(kStepsPerValue + text.size() / kBytesPerStep))
    return {};
  return {RowValue::Kind::kText, 0, std::string(text)};
}

RowValue number_value(double number, Bytes text, Budget& budget) {
  return {RowValue::Kind::kNumber, number, text_value(text, budget).text};
}

// Redis returns 1.50 as 1.5. It also rounds to 12 digits, which would falsify a stored number.
RowValue stored_number(Bytes text, bool keeps_spelling, Budget& budget) {
  if (const std::optional<int64_t> integer = parse_int(text))
    return number_value(static_cast<double>(*integer), text, budget);
  const std::optional<double> number = parse_double(text);
  if (!number) return {};
  if (keeps_spelling || parse_uint(text)) return number_value(*number, text, budget);
  return number_value(*number, format_double(*number), budget);
}

// A reply shows the text of the key, while sorts and expressions take the column's number.
RowValue column_number(const ColumnType& type, Bytes text, bool keeps_spelling, Budget& budget) {
  if (parse_double(text)) return stored_number(text, keeps_spelling, budget);
  const std::optional<double> number = number_of_column(type, text);
  if (number && !std::isnan(*number)) return number_value(*number, text, budget);
  return keeps_spelling ? text_value(text, budget) : RowValue();
}

std::optional<RowValue> distance_value(double distance, Budget& budget) {
  if (std::isnan(distance)) return std::nullopt;
  return number_value(distance, NumberText(Value(distance)).bytes(), budget);
}

RowValue printed(std::span<const json::Location* const> places, bool as_array, Budget& budget) {
  json::Buffer text(beyond(Budget::kBytesMax, budget.bytes()));
  if (as_array) text.append('[');
  for (size_t i = 0; i < places.size() && !text.failed(); i++) {
    if (i > 0) text.append(',');
    json::print(text, places[i]->value);
  }
  if (as_array) text.append(']');
  if (text.failed()) budget.take(Budget::kBytesMax + 1);
  return text_value(text.bytes(), budget);
}

RowValue scalar_value(json::Node value, Budget& budget) {
  if (value.is(json::Kind::kString)) return text_value(value.text(), budget);
  if (value.is(json::Kind::kNull)) return {};
  if (value.is_number()) return stored_number(json::text_of(value), false, budget);
  return stored_number(value.boolean() ? "1" : "0", true, budget);
}

}  // namespace

RowLoader::RowLoader(const Definition& definition, const Selection& selection,
                     std::span<const std::string> distance_names, Budget& budget)
    : definition_(definition),
      selection_(selection),
      distance_names_(distance_names),
      budget_(budget),
      locators_(definition) {
  for (const std::string& name : distance_names) {
    if (selection.with_distances || is_loaded(name)) add_column(name, name, false);
  }
  for (const LoadItem& load : selection.loads) add_column(load.source, load.name, load.as_array);
  if (selection.load_all && definition.on == KeyType::kJson)
    add_column("$", "$", selection.options.dialect >= kDialectOfArrays);
  if (selection.order == Selection::Order::kField) set_sort();
  if (const Status paths = locators_.status(); !paths) budget.fail(paths.error());
}

bool RowLoader::needs_value() const {
  const auto is_stored = [](const Column& column) {
    return column.kind != Column::Kind::kDistance && column.kind != Column::Kind::kKey;
  };
  return sort_field_ != nullptr || selection_.load_all || std::ranges::any_of(columns_, is_stored);
}

RowValue RowLoader::sort_value(KeyContent& content) const {
  const ColumnPlace* const place = content.column(sort_locator_);
  if (place != nullptr && sort_field_->type == FieldType::kNumeric) {
    const Bytes text = content.field(sort_locator_).value_or("");
    if (parse_double(text)) return stored_number(text, false, budget_);
    const double number = number_of_column(place->type, text).value_or(NAN);
    return std::isnan(number) ? RowValue() : number_value(number, format_double(number), budget_);
  }
  const std::optional<Bytes> text = content.first_text(sort_locator_);
  charge_path(sort_locator_, content);
  if (!text) return {};
  const Field& field = *sort_field_;
  if (field.type == FieldType::kNumeric) return stored_number(*text, false, budget_);
  const bool is_lowered = field.sortable && !field.unnormalized && !field.case_sensitive;
  return is_lowered ? text_value(lowered(*text), budget_) : text_value(*text, budget_);
}

ResultRow RowLoader::load(KeyContent& content, std::span<const double> distances) const {
  ResultRow row;
  budget_.take(sizeof(ResultRow));
  row.key = text_value(content.key().key.bytes, budget_).text;
  if (sort_field_ != nullptr) row.sort_value = sort_value(content);
  if (sort_distance_)
    row.sort_value = distance_value(distances[*sort_distance_], budget_).value_or(RowValue());
  row.values.reserve(std::min(columns_.size(), kReservedValuesMax));
  for (const Column& column : columns_) {
    if (!budget_.step(kStepsPerValue)) return row;
    if (std::optional<RowValue> value = read(column, content, distances))
      add_value(column.name, std::move(*value), row);
  }
  if (selection_.load_all && !content.is_json()) add_hash_fields(content.key(), row);
  return row;
}

std::optional<size_t> RowLoader::find_distance(Bytes name) const {
  const auto found = std::find(distance_names_.begin(), distance_names_.end(), name);
  if (found == distance_names_.end()) return std::nullopt;
  return found - distance_names_.begin();
}

// As in Redis, a distance leads the row unless it is returned under another name.
bool RowLoader::is_loaded(Bytes distance_name) const {
  if (!budget_.step(selection_.loads.size())) return false;
  const auto load = std::ranges::find(selection_.loads, distance_name, &LoadItem::name);
  return load != selection_.loads.end() && load->source == distance_name;
}

void RowLoader::add_column(Bytes source, Bytes name, bool as_array) {
  const auto has_name = [&](const Column& column) { return column.name == name; };
  if (!budget_.step(columns_.size() + distance_names_.size() + definition_.fields.size()) ||
      std::any_of(columns_.begin(), columns_.end(), has_name))
    return;
  if (const std::optional<size_t> distance = find_distance(source))
    return columns_.push_back({name, Column::Kind::kDistance, *distance});
  const Field* const field = definition_.find(source);
  if (field == nullptr && source == kKeyProperty)
    return columns_.push_back({name, Column::Kind::kKey});
  const bool is_json = definition_.on == KeyType::kJson;
  if (field == nullptr && is_json && !source.starts_with('$')) return;

  Column::Kind kind = Column::Kind::kStored;
  if (field != nullptr && field->type == FieldType::kNumeric) kind = Column::Kind::kNumber;
  if (is_json && as_array) kind = Column::Kind::kArray;
  columns_.push_back(
      {name, kind, 0, locators_.make(field != nullptr ? field->identifier : source)});
}

void RowLoader::set_sort() {
  sort_distance_ = find_distance(selection_.sort_by);
  if (sort_distance_) return;
  sort_field_ = definition_.find(selection_.sort_by);
  if (sort_field_ == nullptr)
    return budget_.fail("Property `" + shown(selection_.sort_by) + "` not loaded nor in schema");
  sort_locator_ = locators_.make(sort_field_->identifier);
}

std::optional<RowValue> RowLoader::read(const Column& column, KeyContent& content,
                                        std::span<const double> distances) const {
  if (column.kind == Column::Kind::kDistance)
    return distance_value(distances[column.distance], budget_);
  if (column.kind == Column::Kind::kKey) return text_value(content.key().key.bytes, budget_);
  return content.is_json() ? read_json(column, content) : read_hash(column, content);
}

std::optional<RowValue> RowLoader::read_hash(const Column& column, KeyContent& content) const {
  const std::optional<Bytes> text = content.field(column.locator);
  if (!text) return std::nullopt;
  if (column.kind != Column::Kind::kNumber) return text_value(*text, budget_);
  if (const ColumnPlace* const place = content.column(column.locator))
    return column_number(place->type, *text, selection_.load_all, budget_);
  return stored_number(*text, selection_.load_all, budget_);
}

std::optional<RowValue> RowLoader::read_json(const Column& column, KeyContent& content) const {
  const json::Matches places = content.select(column.locator);
  charge_path(column.locator, content);
  if (places.empty()) return std::nullopt;
  if (column.kind == Column::Kind::kArray) return printed(places, true, budget_);
  if (places[0]->value.is_container()) return printed({places.data(), 1}, false, budget_);
  return scalar_value(places[0]->value, budget_);
}

void RowLoader::add_hash_fields(const StoredKey& key, ResultRow& row) const {
  const HashView hash(key.entry, key.now_ms);
  const size_t room = hash.size() * sizeof(NamedValue);
  if (!budget_.take(room)) return;
  budget_.give_back(room);  // add_value() takes it again
  row.values.reserve(row.values.size() + hash.size());
  std::vector<Bytes> loaded;
  loaded.reserve(row.values.size());
  for (const NamedValue& value : row.values) loaded.emplace_back(value.name);
  std::sort(loaded.begin(), loaded.end());
  hash.for_each([&](const HashField& field) {
    char name_digits[kIntTextMax], value_digits[kIntTextMax];
    const Bytes name = field.field.text(name_digits);
    if (!std::binary_search(loaded.begin(), loaded.end(), name))
      add_value(name, text_value(field.value.text(value_digits), budget_), row);
  });
}

void RowLoader::add_value(Bytes name, RowValue value, ResultRow& row) const {
  if (budget_.take(sizeof(NamedValue) + name.size()))
    row.values.emplace_back(NamedValue{std::string(name), std::move(value)});
}

void RowLoader::charge_path(const Locator& locator, const KeyContent& content) const {
  if (content.failed()) budget_.fail(content.error());
  if (!locator.path.is_singular) budget_.step(kStepsPerOpenPath);
}

}  // namespace cobnut::search
