// The cursor of CLUSTERSCAN: "origin-{tag}-inner". It has Valkey's form, so that a scan can cross a
// mixed cluster. Clients route it as a key, and its hash tag leads to the slot at which the scan
// goes on. The inner cursor means something only to the process that the origin names. Any other
// starts that slot again. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

struct ClusterCursor {
  static constexpr Bytes kUnbegun = "0";      // no node has scanned any of the slot
  static constexpr Bytes kForTarget = "ask";  // the slot migrates, and its source is scanned

  static std::optional<ClusterCursor> parse(Bytes text);
  std::string text() const;

  // The origin of a cursor of this process whose inner cursor is valid for the slots before
  // `end_slot`.
  static std::string origin_of(Bytes run_id, uint32_t end_slot);
  // For the source of a migrating slot: whether it sends this cursor to the target, by ASK.
  static bool is_for_target(Bytes text, Bytes run_id);

  Bytes origin = kUnbegun;
  uint32_t slot = 0;
  uint64_t inner = 0;  // a cursor of SCAN
};

}  // namespace cobnut
