// A pattern of a rule, for keys or for channels. It matches as the patterns of KEYS do. Pure.
// Cost: one comparison if its only special character is a final star, else O(pattern x name).
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/text.h"

namespace cobnut::acl {

class Pattern {
 public:
  explicit Pattern(Bytes text)
      : text_(text),
        prefix_bytes_(text.ends_with('*') && text.find_first_of("*?[\\") == text.size() - 1
                          ? text.size() - 1
                          : 0) {}

  const std::string& text() const { return text_; }
  bool matches(Bytes name) const {
    if (prefix_bytes_ == 0) return glob_match(text_, name);
    return name.size() >= prefix_bytes_ &&
           same_bytes({name.data(), prefix_bytes_}, {text_.data(), prefix_bytes_});
  }

 private:
  std::string text_;
  size_t prefix_bytes_;  // 0 unless the pattern is a plain prefix with a final star
};

}  // namespace cobnut::acl
