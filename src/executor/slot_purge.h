// Removes all keys of some slots, as a master or its AOF orders it:
//
//   TRIMSLOTS RANGES count first last ...   Redis 8.4, after slots have moved away
//   CLUSTER FLUSHSLOT slot [SYNC | ASYNC]   Valkey 9, also after a move
//
// The keys go in steps, so that clients can have their turn in between. The log gets a DEL for each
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
  // Nothing: the request is neither of the two, or it is malformed.
  static std::optional<SlotPurge> of(std::span<const Bytes> argv);

  // Removes some keys, also expired ones. True: it has to be called again. REQUIRES: all shards are
  // held, and `effects` records their changes (nullptr: nobody listens).
  bool step(Server& server, Effects* effects);

 private:
  struct Range {
    uint32_t first, last;
  };
  SlotPurge(std::vector<Range> ranges, Notifies notifies)
      : ranges_(std::move(ranges)), notifies_(notifies) {}
  static std::optional<Range> range_of(Bytes first, Bytes last);

  std::vector<Range> ranges_;  // these slots may still have keys
  Notifies notifies_;
};

}  // namespace cobnut
