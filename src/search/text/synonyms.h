// The synonym groups of an index. They widen queries, and leave documents as they are.
// It does not change once it is made, so any thread may read it.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut::search {

// Says that a group has a term.
struct Synonym {
  std::string group;
  std::string term;  // lowered, and with its escapes

  auto operator<=>(const Synonym&) const = default;
};

class Synonyms {
 public:
  static constexpr size_t kTermsMax = 10'000;   // A term counts once for each of its groups.
  static constexpr size_t kNameBytesMax = 256;  // for a term or a group's id

  explicit Synonyms(std::vector<Synonym> all);  // REQUIRES: they are sorted

  // The other terms that share a group with this word, whatever its case. A term may come twice.
  std::vector<Bytes> of(Bytes lowered_word) const;

 private:
  std::vector<Synonym> all_;
  std::vector<std::pair<std::string, uint32_t>> by_word_;  // folded words, and indexes into all_
};

}  // namespace cobnut::search
