// A document that a query has found. It is valid as long as its snapshot.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "search/keys.h"
#include "search/schema/definition.h"

namespace cobnut::search {

struct Segment;

struct Match {
  const Segment* segment = nullptr;
  uint32_t doc_id = 0;  // in the segment
  double score = 0;

  KeyId id() const;
  uint64_t serial() const;  // an older write has a smaller one
  uint64_t hash() const;    // Document::hash

  // These give the first value of a field, if the document has one.
  std::optional<double> number(FieldNumber field) const;  // REQUIRES: a NUMERIC field
  // It is lowered unless the field is UNF or CASESENSITIVE. REQUIRES: a SORTABLE TEXT or TAG field.
  std::optional<Bytes> sort_text(FieldNumber field) const;
};

struct Neighbour {
  Match match;
  double distance;
};

}  // namespace cobnut::search
