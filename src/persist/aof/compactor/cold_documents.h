// Estimates how long cold JSON documents are in the log. The log has their text, but a stub knows
// only their packed size. So a walk reads a sample, in which a document's chance is proportional to
// its size. That takes at most about 256 reads.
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
  void begin_walk(uint64_t cold_bytes);  // the size of all values in the tier
  // Estimates the length of the document's text from the samples so far. REQUIRES: the shard is
  // held.
  uint64_t estimate(const Keyspace& home, const Entry& stub);
  // Reads the new samples, which are all of `home`, and corrects a sum that includes all estimates
  // of this walk. REQUIRES: no shard is held.
  void correct(const Keyspace& home, uint64_t* sum);

 private:
  uint64_t text_bytes_of(uint64_t packed_bytes) const;

  double text_per_packed_byte_ = 1;     // lasts until the next walk has a sample
  uint64_t stride_bytes_ = UINT64_MAX;  // between two samples
  uint64_t packed_bytes_ = 0, estimated_bytes_ = 0;
  double ratio_sum_ = 0;
  int samples_ = 0;
  std::list<PinnedStub> unread_;
};

}  // namespace cobnut::aof
