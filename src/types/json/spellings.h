// Remembers the original spelling of those numbers in a JSON text that packing and printing would
// change, such as 19.90, 1e2, or a number with more digits than a double holds. A number is
// identified by its value and the member names on its path, so it is still found after other
// parts of the document have changed.
//
// Cost: about 40 bytes for each such number. Any thread may use the class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut::json {

class Spellings {
 public:
  Spellings() = default;
  explicit Spellings(Bytes text);

  bool empty() const { return numbers_.empty(); }
  // Returns false if packing rounds some number. After a change, such a number cannot be told apart
  // from others that round to the same double.
  bool are_exact() const { return are_exact_; }
  // Returns the output of print() with the original spelling of its numbers restored.
  std::string restore(Bytes printed) const;
  size_t bytes() const;

 private:
  // A hash that identifies the number in the document, and its original spelling.
  using Number = std::pair<uint64_t, std::string>;

  std::vector<Number> numbers_;  // sorted by hash
  bool are_exact_ = true;
};

}  // namespace cobnut::json
