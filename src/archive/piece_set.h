// PieceSet is a set of piece ids. It keeps ranges of numbers, so a week of a stream takes one
// entry.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "archive/format/objects.h"

namespace cobnut::archive {

class PieceSet {
 public:
  void add(const PieceRun& run);
  void add(const Base& base);  // Adds the pieces that it lists.
  // Adds this piece and all later ones of its series, even those that do not exist yet.
  void add_from(const PieceId& first) { add({first, UINT64_MAX - first.number}); }

  // Each returns the first piece of its argument that the set lacks.
  std::optional<PieceId> first_missing(const PieceRun& run) const;
  std::optional<PieceId> first_missing(const std::vector<PieceRun>& runs) const;
  bool contains(const PieceId& id) const { return !first_missing(PieceRun{id, 1}); }

  // Each entry maps the first piece of a range to the number after its last piece.
  const std::map<PieceId, uint64_t>& ranges() const { return ranges_; }

 private:
  std::map<PieceId, uint64_t> ranges_;  // Ranges that touch or overlap are merged.
};

}  // namespace cobnut::archive
