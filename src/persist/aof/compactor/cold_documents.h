// Estimates the AOF size of JSON documents in the disk tier. The AOF stores a document as text, but
// only its binary (packed) size is known in memory. So a compaction reads up to about 256 documents
// to measure the ratio. A larger document is more likely to be sampled.
//
// Owner: the compactor's thread.
#pragma once

#include <cstdint>
#include <list>

#include "keyspace/cold/materialized_entry.h"
#include "keyspace/keyspace.h"

namespace cobnut::aof {

class ColdDocuments {
 public:
  void begin_walk(uint64_t cold_bytes);  // `cold_bytes`: the size of all values in the disk tier
  // Estimates the length of the document's text from the samples so far. REQUIRES: the shard is
  // held.
  uint64_t estimate(const Keyspace& home, const Entry& stub);
  // Reads the documents that estimate() has picked as samples. Then corrects the earlier results of
  // estimate(), which the caller has added up in `sum`. REQUIRES: no shard is locked.
  void correct(const Keyspace& home, uint64_t* sum);

 private:
  uint64_t text_bytes_of(uint64_t packed_bytes) const;

  double text_per_packed_byte_ = 1;     // begin_walk() does not reset this ratio
  uint64_t stride_bytes_ = UINT64_MAX;  // packed bytes between two samples
  uint64_t packed_bytes_ = 0, estimated_bytes_ = 0;
  double ratio_sum_ = 0;
  int samples_ = 0;
  std::list<PinnedStub> unread_;
};

}  // namespace cobnut::aof
