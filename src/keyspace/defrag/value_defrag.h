// Moves long strings together, so that the heap gets free pages, which go back to the system.
// Strings of more than 2 KiB have blocks of the heap (memory/large.h). Neighbours share pages, and
// a page is free only when all of them are gone. After many evictions or deletes few pages are.
//
// A round walks over the segments of all tables, and asks the heap for each long string whether it
// should move. Segments may move between two slices, and the round may miss some strings then.
// Rounds follow each other until one moves few. Defrag (defrag.h) does the same for the
// pool, and what it says about pointers holds here too. Large collections stay where they are.
//
// Owner: the thread that holds the shard. Cost: a long string takes 0.2 us to pass and 1 us to
// move.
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

  // True: a round has begun, or is worth it.
  bool due(const DefragLimits& limits);
  // The strings of one line. REQUIRES: due().
  void step(const DefragLimits& limits);
  DefragBackoff& backoff() { return backoff_; }

 private:
  void look_at(const Line& line);

  EntryStore& entries_;
  SegmentStore& segments_;
  DefragCounts& counts_;
  bool underway_ = false;
  DefragBackoff backoff_;
  uint64_t looked_at_ = 0, moved_ = 0;  // in this round

  uint32_t class_ = 0;  // where the round goes on
  uint32_t segment_ = 0;
  uint32_t line_ = 0;
};

}  // namespace cobnut
