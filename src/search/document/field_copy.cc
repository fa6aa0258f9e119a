#include "search/document/field_copy.h"

#include <optional>
#include <string>
#include <utility>

#include "base/numbers.h"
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
    return !text || add_text(*text);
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
    if (array.count() != field.vector.dimensions)
      return fail("Invalid vector length. Expected " + to_text(field.vector.dimensions) + ", got " +
                  to_text(array.count()));
    std::string vector;
    vector.reserve(field.vector.bytes());
    const bool has_numbers = each_element(array, [&](json::Node element) {
      return element.is_number() && append_element(field.vector.type, element.real(), vector);
    });
    return has_numbers ? add_vector(vector) : fail("Invalid vector element");
  }

  // The errors show no value, since FT.INFO and the console repeat them.
  bool add_text(Bytes text) {
    if (field.type == FieldType::kVector) return add_vector(text);
    if (field.type == FieldType::kGeo) return add_point(text);
    if (field.type != FieldType::kNumeric) return add_bytes(text);
    const std::optional<double> number = parse_double(text);
    return number ? add_number(*number) : fail("Invalid numeric value");
  }

  bool add_vector(Bytes vector) {
    if (vector.size() != field.vector.bytes())
      return fail("Could not add vector with blob size " + std::to_string(vector.size()) +
                  " (expected size " + std::to_string(field.vector.bytes()) + ")");
    return is_valid_vector(field.vector, vector) ? add_bytes(vector)
                                                 : fail("Invalid vector element");
  }

  bool add_point(Bytes text) {
    const std::optional<geo::Coordinates> point = parse_point(text);
    if (!point) return fail("Invalid geo string");
    values.add_point(field.number, point->longitude, point->latitude);
    return has_room_for(0);
  }

  bool add_number(double number) {
    values.add_number(field.number, number);
    return has_room_for(0);
  }

  bool add_null() {
    values.add_null(field.number);
    return has_room_for(0);
  }

  bool add_bytes(Bytes bytes) {
    if (!has_room_for(bytes.size())) return false;
    values.add(field.number, bytes);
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

}  // namespace

Status copy_field(const Field& field, const Locator& locator, KeyContent& content,
                  FieldValues& values) {
  FieldCopy copy{field, values};
  if (content.is_json() ? copy.from_json(content, locator) : copy.from_hash(content, locator))
    return Ok{};
  return Error{std::move(copy.error)};
}

}  // namespace cobnut::search
