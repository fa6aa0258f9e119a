// Defragments the heap blocks of long strings, so that pages become free and go back to the system.
// A string of more than 2 KiB has a block on the heap (memory/large.h). Neighbouring blocks share
// pages, and a page is free only when all its blocks are. So even many evictions or deletes free
// few pages.
//
// A round walks over the segments of all hash tables, and asks the heap for each long string
// whether it should move. Segments may move between two time slices, so a round may miss some
// strings. Rounds repeat until one of them moves only a few. Defrag (defrag.h) does the same for
// the pool, and moving is safe here for the same reasons. Large collections are never moved.
//
// Owner: the thread that holds the shard. Cost: 0.2 us to check a long string, and 1 us to move it.
#pragma once

#include <cstdint>

#include "keyspace/defrag/defrag.h"
#include "keyspace/table/segment_store.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class ValueDefrag {
 public:
  ValueDefrag(EntryStore& entries, SegmentStore& segments, DefragCounts& counts)
      : entries_(entries), segments_(segments), counts_(counts) {}

  // Returns true if a round is in progress, or if the heap's gaps justify a new one.
  bool due(const DefragLimits& limits);
  // Checks the long strings of one line of the hash table, and moves those that should move.
  // REQUIRES: due().
  void step(const DefragLimits& limits);
  DefragBackoff& backoff() { return backoff_; }

 private:
  void look_at(const Line& line);

  EntryStore& entries_;
  SegmentStore& segments_;
  DefragCounts& counts_;
  bool underway_ = false;
  DefragBackoff backoff_;
  uint64_t looked_at_ = 0, moved_ = 0;  // long strings checked and moved in this round

  // The segment class, segment and line at which the round continues.
  uint32_t class_ = 0;
  uint32_t segment_ = 0;
  uint32_t line_ = 0;
};

}  // namespace cobnut
