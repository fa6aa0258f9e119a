#include "archive/writer/scrubbing.h"

#include "base/stable_hash.h"

namespace cobnut::archive {
namespace {

bool has_turn(const PieceId& id, int64_t from_ms, int64_t to_ms, int64_t cycle_ms) {
  const auto cycle = static_cast<uint64_t>(cycle_ms);
  const uint64_t place = murmur64(id.name(), 0) % cycle;
  const uint64_t since_turn_ms = (static_cast<uint64_t>(to_ms) + cycle - place) % cycle;
  return static_cast<int64_t>(since_turn_ms) < to_ms - from_ms;
}

}  // namespace

Result<std::vector<DamagedPiece>> scrub(Bucket& bucket, const PieceSet& pieces, int64_t from_ms,
                                        int64_t to_ms, int64_t cycle_ms) {
  std::vector<DamagedPiece> damaged;
  std::string buffer;
  for (const auto& [first, end] : pieces.ranges()) {
    for (PieceId id = first; id.number < end; id.number++) {
      if (!has_turn(id, from_ms, to_ms, cycle_ms)) continue;
      auto object = bucket.get(id.name());
      RETURN_IF_ERROR(object);
      if (!*object) continue;  // Another master has pruned it.
      Result<Piece> piece = decode_piece(id, **object, buffer);
      if (!piece.ok()) damaged.push_back({id, piece.error()});
    }
  }
  return damaged;
}

}  // namespace cobnut::archive
