#include "search/text/synonyms.h"

#include <algorithm>

#include "search/text/characters.h"
#include "search/text/unicode.h"

namespace cobnut::search {

Synonyms::Synonyms(std::vector<Synonym> all) : all_(std::move(all)) {
  by_word_.reserve(all_.size());
  for (uint32_t i = 0; i < all_.size(); i++)
    by_word_.emplace_back(case_folded(unescaped(all_[i].term)), i);
  std::ranges::sort(by_word_);
}

std::vector<Bytes> Synonyms::of(Bytes lowered_word) const {
  const auto own = std::ranges::equal_range(by_word_, case_folded(lowered_word), {},
                                            &decltype(by_word_)::value_type::first);
  std::vector<Bytes> terms;
  const std::string* group = nullptr;
  for (const auto& [word, at] : own) {
    if (group != nullptr && *group == all_[at].group) continue;  // It has two spellings there.
    group = &all_[at].group;
    for (const Synonym& member : std::ranges::equal_range(all_, *group, {}, &Synonym::group)) {
      if (case_folded(unescaped(member.term)) != word) terms.emplace_back(member.term);
    }
  }
  return terms;
}

}  // namespace cobnut::search
