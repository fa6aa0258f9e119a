#include "search/document/vector_text.h"

#include <charconv>

#include "base/numbers.h"
#include "search/vector/exact.h"

namespace cobnut::search {

bool is_vector_text(const VectorOptions& options, Bytes value) {
  return value.starts_with('[') && value.ends_with(']') &&
         (value.size() != options.bytes() || parse_vector_text(options, value).ok());
}

Result<std::string> parse_vector_text(const VectorOptions& options, Bytes text) {
  const auto skip_spaces = [&] {
    while (text.starts_with(' ')) text.remove_prefix(1);
  };
  std::string vector;
  vector.reserve(options.bytes());
  for (uint32_t i = 0; i < options.dimensions && text.starts_with(i == 0 ? '[' : ','); i++) {
    text.remove_prefix(1);
    skip_spaces();
    double number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || !append_element(options.type, number, vector))
      return Error{"Invalid vector element"};
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    skip_spaces();
  }
  if (vector.size() != options.bytes() || text != "]")
    return Error{"Invalid vector text. Expected " + to_text(options.dimensions) + " numbers"};
  return vector;
}

}  // namespace cobnut::search
