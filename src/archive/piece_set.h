// A set of pieces. It keeps ranges of numbers, so a week of a stream takes one entry.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "archive/format/objects.h"

namespace cobnut::archive {

class PieceSet {
 public:
  void add(const PieceRun& run);
  void add(const ArchivedFiles& files);
  void add_from(const PieceId& first) { add({first, UINT64_MAX - first.number}); }

  std::optional<PieceId> first_missing(const PieceRun& run) const;
  std::optional<PieceId> first_missing(const ArchivedFile& file) const;
  bool contains(const PieceId& id) const { return !first_missing(PieceRun{id, 1}); }

  // The first piece of each range, and the number after its last.
  const std::map<PieceId, uint64_t>& ranges() const { return ranges_; }

 private:
  std::map<PieceId, uint64_t> ranges_;  // No two touch.
};

}  // namespace cobnut::archive
