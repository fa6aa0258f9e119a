#include "search/document/extractor.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "keyspace/values/entry.h"
#include "search/columns/column_text.h"
#include "search/document/key_content.h"
#include "search/expression/expression.h"
#include "search/query/query.h"
#include "search/schema/arg_reader.h"
#include "search/vector/exact.h"
#include "types/geo/geohash.h"

namespace cobnut::search {
namespace {

Bytes without_blanks(Bytes text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

// A comma or a blank stands between the longitude and the latitude.
std::optional<geo::Coordinates> parse_point(Bytes text) {
  text = without_blanks(text);
  size_t middle = text.find(',');
  if (middle == Bytes::npos) middle = text.find(' ');
  if (middle == Bytes::npos) return std::nullopt;
  const std::optional<double> longitude = parse_double(without_blanks(text.substr(0, middle)));
  const std::optional<double> latitude = parse_double(without_blanks(text.substr(middle + 1)));
  if (!longitude || !latitude || !geo::is_valid({*longitude, *latitude})) return std::nullopt;
  return geo::Coordinates{*longitude, *latitude};
}

// Each function returns false after it has set `error`.
struct FieldCopy {
  const Field& field;
  FieldValues& values;
  std::string error = {};

  bool from_hash(KeyContent& content, const Locator& locator) {
    const std::optional<Bytes> text = content.field(locator);
    if (!text) return true;
    const ColumnPlace* const column = content.column(locator);
    return column == nullptr ? add_text(*text) : add_column(*column, *text);
  }

  // A nested map may have keys that no row has. Such a part of a key counts as absent.
  bool add_column(const ColumnPlace& column, Bytes text) {
    const ColumnType& type = column.type;
    if (column.is_key_part && field.type == FieldType::kNumeric && !number_of_cell(type, text))
      return true;
    const auto elements = type.is_array ? parse_sql_array(text) : std::nullopt;
    if (!elements) return add_cell(type, text, column.is_key_part);
    if (elements->empty()) return add_null();
    if (field.type == FieldType::kVector && type.kind == ColumnType::kNumber)
      return add_elements_as_vector(*elements);
    return std::ranges::all_of(*elements,
                               [&](Bytes element) { return add_cell(type, element, true); });
  }

  // A valid value that the field cannot hold, such as NaN, leaves the rest of its row searchable.
  bool add_cell(const ColumnType& type, Bytes text, bool is_one_tag) {
    if (field.type == FieldType::kNumeric) {
      const std::optional<double> number = number_of_cell(type, text);
      if (number) return std::isnan(*number) ? add_null() : add_number(*number);
    } else if (field.type == FieldType::kGeo && type.kind == ColumnType::kPoint) {
      if (const std::optional<SqlPoint> point = parse_sql_point(text))
        return add_coordinates({point->x, point->y});
    } else if (field.type == FieldType::kTag) {
      const auto truth = type.kind == ColumnType::kBoolean ? parse_sql_boolean(text) : std::nullopt;
      return add_bytes(text, is_one_tag) && (!truth || add_bytes(*truth ? "true" : "false"));
    }
    return add_text(text);
  }

  bool add_coordinates(geo::Coordinates point) {
    if (std::isnan(point.longitude + point.latitude) || !geo::is_valid(point)) return add_null();
    values.add_point(field.number, point.longitude, point.latitude);
    return has_room_for(0);
  }

  bool add_elements_as_vector(std::span<const std::string> elements) {
    if (elements.size() != field.vector.dimensions) return fail_for_length(elements.size());
    std::string vector;
    const bool has_numbers = std::ranges::all_of(elements, [&](Bytes element) {
      const std::optional<double> number = parse_double(element);
      return number && append_element(field.vector.type, *number, vector);
    });
    return has_numbers ? add_vector(vector) : fail("Invalid vector element");
  }

  bool fail_for_length(size_t elements) {
    return fail(
        formatted("Invalid vector length. Expected {}, got {}", field.vector.dimensions, elements));
  }

  bool from_json(KeyContent& content, const Locator& locator) {
    for (const json::Location* location : content.select(locator)) {
      if (!add_selected(location->value)) return false;
    }
    return !content.failed() || fail("The path takes too many steps");
  }

  bool add_selected(json::Node value) {
    if (!value.is(json::Kind::kArray)) return add_scalar(value);
    if (field.type == FieldType::kVector) return add_array_as_vector(value);
    if (value.count() == 0) return add_null();
    return each_element(value, [&](json::Node element) { return add_scalar(element); });
  }

  bool add_scalar(json::Node value) {
    if (value.is(json::Kind::kNull)) return add_null();
    const bool takes_strings =
        field.type != FieldType::kNumeric && field.type != FieldType::kVector;
    if (value.is(json::Kind::kString) && takes_strings) return add_text(value.text());
    if (value.is_number() && field.type == FieldType::kNumeric) return add_number(value.real());
    if (value.is(json::Kind::kBoolean) && field.type == FieldType::kTag)
      return add_bytes(value.boolean() ? "true" : "false");
    return fail("Invalid JSON type: " + std::string(json::kind_name(value.kind())));
  }

  bool add_array_as_vector(json::Node array) {
    if (array.count() != field.vector.dimensions) return fail_for_length(array.count());
    std::string vector;
    vector.reserve(field.vector.bytes());
    const bool has_numbers = each_element(array, [&](json::Node element) {
      return element.is_number() && append_element(field.vector.type, element.real(), vector);
    });
    return has_numbers ? add_vector(vector) : fail("Invalid vector element");
  }

  // The errors show no value, since FT.INFO and the console repeat them.
  bool add_text(Bytes text) {
    if (field.type == FieldType::kVector) return add_vector_of_hash(text);
    if (field.type == FieldType::kGeo) return add_point(text);
    if (field.type != FieldType::kNumeric) return add_bytes(text);
    const std::optional<double> number = parse_double(text);
    return number ? add_number(*number) : fail("Invalid numeric value");
  }

  bool add_vector_of_hash(Bytes value) {
    if (!is_vector_text(field.vector, value)) return add_vector(value);
    Result<std::string> vector = parse_vector_text(field.vector, value);
    return vector ? add_bytes(*vector) : fail(vector.error());
  }

  bool add_vector(Bytes vector) {
    if (vector.size() != field.vector.bytes())
      return fail(formatted("Could not add vector with blob size {} (expected size {})",
                            vector.size(), field.vector.bytes()));
    return is_valid_vector(field.vector, vector) ? add_bytes(vector)
                                                 : fail("Invalid vector element");
  }

  bool add_point(Bytes text) {
    const std::optional<geo::Coordinates> point = parse_point(text);
    return point ? add_coordinates(*point) : fail("Invalid geo string");
  }

  bool add_number(double number) {
    values.add_number(field.number, number);
    return has_room_for(0);
  }

  bool add_null() {
    values.add_null(field.number);
    return has_room_for(0);
  }

  bool add_bytes(Bytes bytes, bool is_one_tag = false) {
    if (!has_room_for(bytes.size())) return false;
    values.add(field.number, bytes, is_one_tag);
    return true;
  }

  bool has_room_for(size_t bytes) {
    return values.packed().size() + bytes <= Document::kValueBytesMax ||
           fail("The indexed values exceed 8 MiB");
  }

  bool fail(const std::string& reason) {
    error = reason + " in field `" + shown(field.name) + "`";
    return false;
  }
};

// Checks the values of one field of a key against the field's type, and appends them to `values`,
// up to Document::kValueBytesMax. An error is a text for FT.INFO.
Status copy_field(const Field& field, const Locator& locator, KeyContent& content,
                  FieldValues& values) {
  FieldCopy copy{field, values};
  if (content.is_json() ? copy.from_json(content, locator) : copy.from_hash(content, locator))
    return Ok{};
  return Error{std::move(copy.error)};
}

// A name in FILTER: the key, a field of the schema, or any other field of the key.
struct FilterInput {
  std::optional<Locator> locator = {};  // none: the key
  bool is_numeric = false;

  Value read(KeyContent& content) const {
    if (!locator) return Value(content.key().key.bytes);
    const std::optional<Bytes> text = content.first_text(*locator);
    if (!text)
      return content.is_json() && !content.select(*locator).empty() ? Value::null() : Value();
    const ColumnPlace* const column = content.column(*locator);
    const std::optional<double> number =
        is_numeric ? number_of_cell(column != nullptr ? column->type : ColumnType(), *text)
                   : std::nullopt;
    return number ? Value(*number) : Value(*text);
  }
};

uint64_t hash_of(const Document& document) {
  const uint64_t rest = uint64_t{std::bit_cast<uint32_t>(document.score)} << 8 |
                        static_cast<uint8_t>(document.language);
  return keyed_hash(document.values.packed()) ^ rest;
}

}  // namespace

struct Extractor::Plan {
  explicit Plan(const Definition& its_definition)
      : definition(its_definition), locators(definition) {
    for (const Field& field : definition.fields) fields.push_back(locators.make(field.identifier));
    if (!definition.score_field.empty()) score = locators.make(definition.score_field);
    if (!definition.language_field.empty()) language = locators.make(definition.language_field);
  }

  void set_filter(const Expression& expression) {
    filter = expression;
    for (const std::string& name : expression.properties()) {
      FilterInput& input = filter_inputs.emplace_back();
      if (const Field* const field = definition.find(name))
        input = {fields[field->number], field->type == FieldType::kNumeric};
      else if (name != kKeyProperty)
        input = {locators.make(name)};
    }
  }

  bool passes_filter(KeyContent& content) const {
    if (!filter) return true;
    std::vector<Value> values;
    values.reserve(filter_inputs.size());
    for (const FilterInput& input : filter_inputs) values.push_back(input.read(content));
    return filter->accepts(values);
  }

  // A bad score or language gives way to that of the index.
  float score_of(KeyContent& content) const {
    const double own =
        score ? parse_double(content.first_text(*score).value_or("")).value_or(-1) : -1;
    return static_cast<float>(own >= 0 && own <= FLT_MAX ? own : definition.score);
  }
  Language language_of(KeyContent& content) const {
    if (!language) return definition.language;
    return find_language(content.first_text(*language).value_or("")).value_or(definition.language);
  }

  // The values grow in a buffer of the thread, so that their copy has no spare capacity.
  Status copy_fields(KeyContent& content, FieldValues& values) const {
    constexpr size_t kKeptBytesMax = 64 << 10;
    thread_local FieldValues buffer;
    buffer.clear();
    Status status = Ok{};
    for (size_t i = 0; i < fields.size() && status; i++)
      status = copy_field(definition.fields[i], fields[i], content, buffer);
    if (status) values = buffer;
    if (buffer.packed().size() > kKeptBytesMax) std::exchange(buffer, {});
    return status;
  }

  const Definition definition;
  Locators locators;
  std::vector<Locator> fields;
  std::optional<Locator> score, language;
  std::optional<Expression> filter;
  std::vector<FilterInput> filter_inputs;
};

Result<Extractor> Extractor::make(const Definition& definition) {
  auto plan = std::make_shared<Plan>(definition);
  if (!definition.filter.empty()) {
    Result<Expression> filter = Expression::parse(definition.filter);
    RETURN_IF_ERROR(filter);
    plan->set_filter(*filter);
  }
  RETURN_IF_ERROR(plan->locators.status());
  return Extractor(std::move(plan));
}

Document Extractor::extract(const StoredKey& key) const {
  Document document{.id = id_of(key.key)};
  if (!has_type(key, plan_->definition.on)) return document;
  KeyContent content(key);
  if (!plan_->passes_filter(content)) return document;
  if (key.entry.has_expiry()) document.expiry_ms = key.entry.expiry_ms();
  document.score = plan_->score_of(content);
  document.language = plan_->language_of(content);
  if (const Status copied = plan_->copy_fields(content, document.values); !copied) {
    document.kind = Document::Kind::kFailed;
    document.error = copied.error();
    return document;
  }
  document.kind = Document::Kind::kIndexed;
  document.hash = hash_of(document);
  return document;
}

double Extractor::distance(const VectorQuery& query, const StoredKey& key) const {
  if (!has_type(key, plan_->definition.on)) return NAN;
  const Field& field = plan_->definition.fields[query.field];
  const Locator& locator = plan_->fields[query.field];
  KeyContent content(key);
  if (!content.is_json() && content.column(locator) == nullptr) {  // A binary vector needs no copy.
    const Bytes vector = content.field(locator).value_or("");
    if (!is_vector_text(field.vector, vector) && is_valid_vector(field.vector, vector))
      return exact_distance(field.vector, query.vector, vector);
  }
  FieldValues vectors;
  if (!copy_field(field, locator, content, vectors)) return NAN;
  double nearest = NAN;
  for (const FieldValue vector : vectors) {
    if (!vector.is_null)
      nearest = std::fmin(nearest, exact_distance(field.vector, query.vector, vector.bytes));
  }
  return nearest;
}

}  // namespace cobnut::search
