// The synonyms of an index, as its CatalogEntry holds them: a RESP array of `origin`, and then a
// group and a term for each synonym. Any thread, no state.
//
// Terms are only added. So if two nodes of a cluster add some at once, both take the union.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/text/synonyms.h"

namespace cobnut::search_service {

struct SynonymRecord {
  // The version of the entry before its first synonyms. It tells the index from an earlier one of
  // the same name, whose synonyms must not return.
  uint64_t origin = 0;
  std::vector<search::Synonym> synonyms = {};  // sorted, and each once

  void add(std::vector<search::Synonym> more);

  std::string encode() const;
  static std::optional<SynonymRecord> decode(Bytes text);  // nothing: it is empty or malformed
};

// The union of two encoded records. Nothing: they are not of one index, or it has too many terms.
std::optional<std::string> united_synonyms(Bytes one, Bytes other);

}  // namespace cobnut::search_service
