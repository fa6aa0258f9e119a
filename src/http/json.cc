#include "http/json.h"

#include <charconv>
#include <cmath>

#include "base/text.h"

namespace cobnut::http {

Json::Json(float value) {
  constexpr int kDigits = 4;
  if (!std::isfinite(value)) return;
  char digits[32];
  const auto written =
      std::to_chars(digits, std::end(digits), value, std::chars_format::general, kDigits);
  text_.assign(digits, written.ptr);
}

// printable() leaves no control character, so only two characters need an escape.
Json Json::long_text(Bytes text, size_t bytes_max) {
  Json json;
  json.text_ = '"';
  for (const char c : printable(text, bytes_max)) {
    if (c == '"' || c == '\\') json.text_ += '\\';
    json.text_ += c;
  }
  json.text_ += '"';
  return json;
}

Json Json::object(const Members& members) {
  Json json;
  json.text_ = "{";
  for (const auto& [name, value] : members)
    json.text_.append(json.text_.size() > 1 ? ",\"" : "\"").append(name).append("\":") +=
        value.text_;
  json.text_ += '}';
  return json;
}

Json Json::array(const std::vector<Json>& items) {
  Json json;
  json.text_ = "[";
  for (const Json& item : items) json.text_.append(json.text_.size() > 1 ? "," : "") += item.text_;
  json.text_ += ']';
  return json;
}

}  // namespace cobnut::http
