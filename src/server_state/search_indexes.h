// What the rest of the server needs of search indexes. search_service/ implements it, and its
// README has the rules. This class itself stands for a server without search, as most unit tests
// build it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "metrics/search_index_stats.h"

namespace cobnut {

class Effects;

class SearchIndexes {
 public:
  virtual ~SearchIndexes() = default;

  // -- REQUIRES: all shards are held
  virtual void follow() {}  // It creates and drops indexes to match the replica set records (X1).
  // Database 0 was flushed. Redis sends its replicas no drops after a flush, while Cobnut does.
  enum class Flusher : uint8_t { kClient, kMaster };
  virtual void note_flush(Flusher, Effects*) {}

  // -- any thread
  // Whether writes to this key may go on during PauseReason::kIndexBehind.
  virtual bool keeps_up_with(Bytes) const { return false; }
  virtual std::vector<SearchIndexStats> stats() const { return {}; }
  // Which fields of indexes no row of this map can fill, and the cure. Empty: there are none.
  virtual std::string warning_for(Bytes /*map_name*/) const { return {}; }
  // The sorted positions of all hashes that may meet the condition. Nothing: no index can tell.
  struct Equality {
    Bytes key_prefix, field, value;
  };
  virtual std::optional<std::vector<Position>> candidates(const Equality&) const { return {}; }

  // -- the main thread
  virtual void start() {}  // the data are loaded
  virtual void tick() {}
  virtual void stop() {}  // REQUIRES: the loops still run
};

}  // namespace cobnut
