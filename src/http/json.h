// Writes JSON for the console and the probes. Each value is a finished text, so nothing can be left
// open. Any thread, no state.
#pragma once

#include <cstddef>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut::http {

class Json {
 public:
  static constexpr size_t kTextMax = 256;  // bytes of a text; what follows becomes "..."

  Json() = default;  // null
  Json(bool value) : text_(value ? "true" : "false") {}
  Json(float value);  // four digits, which is all that a plot shows
  template <typename Integer, typename = std::enable_if_t<std::is_integral_v<Integer>>>
  Json(Integer value) : text_(std::to_string(value)) {}
  // Any bytes. What is no UTF-8, and what nobody would see, is spelled out: see printable().
  Json(Bytes text) : Json(long_text(text, kTextMax)) {}
  Json(const char* text) : Json(Bytes(text)) {}
  Json(const std::string& text) : Json(Bytes(text)) {}
  static Json long_text(Bytes text, size_t bytes_max);

  using Members = std::vector<std::pair<const char*, Json>>;
  static Json object(const Members& members);
  static Json array(const std::vector<Json>& items);
  // An array of what `convert` makes of each item.
  template <typename Items, typename Convert>
  static Json array(const Items& items, Convert convert) {
    std::vector<Json> all;
    all.reserve(std::size(items));
    for (const auto& item : items) all.emplace_back(convert(item));
    return array(all);
  }

  const std::string& text() const { return text_; }

 private:
  std::string text_ = "null";
};

}  // namespace cobnut::http
