// Removes all keys of some slots, for these commands from a master or its AOF:
//
//   TRIMSLOTS RANGES count first last ...   Redis 8.4, after slots have moved away
//   CLUSTER FLUSHSLOT slot [SYNC | ASYNC]   Valkey 9, also after a move
//
// The keys are removed in steps, so that clients can run in between. The AOF gets a DEL for each
// key. Owner: the thread that holds all shards.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "executor/remove_key.h"

namespace cobnut {

class SlotPurge {
 public:
  // Parses TRIMSLOTS or CLUSTER FLUSHSLOT. Returns nullopt for any other or a malformed request.
  static std::optional<SlotPurge> of(std::span<const Bytes> argv);

  // Removes some keys, including expired ones. Returns true if it must be called again.
  // REQUIRES: all shards are held, and `effects` records their changes. `effects` is nullptr if
  // changes are not being recorded.
  bool step(Server& server, Effects* effects);

 private:
  struct Range {
    uint32_t first, last;
  };
  SlotPurge(std::vector<Range> ranges, Notifies notifies)
      : ranges_(std::move(ranges)), notifies_(notifies) {}
  static std::optional<Range> range_of(Bytes first, Bytes last);

  std::vector<Range> ranges_;  // the slot ranges that may still have keys
  Notifies notifies_;
};

}  // namespace cobnut
