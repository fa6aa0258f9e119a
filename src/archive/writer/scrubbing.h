// The pruner reads each piece once in each archive-keep, so that damage is found while the server
// still has the bytes. A piece has a fixed place in that cycle, which its name gives. So the work
// is spread evenly, and needs no state that a restart would lose.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "archive/bucket.h"
#include "archive/piece_set.h"

namespace cobnut::archive {

struct DamagedPiece {
  PieceId id;
  std::string problem;
};

// Reads the pieces whose turn comes after `from_ms` and up to `to_ms`, which are Unix times.
Result<std::vector<DamagedPiece>> scrub(Bucket& bucket, const PieceSet& pieces, int64_t from_ms,
                                        int64_t to_ms, int64_t cycle_ms);

}  // namespace cobnut::archive
