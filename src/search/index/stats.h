// The sizes of an index. Plain data.
#pragma once

#include <cstdint>

namespace cobnut::search {

struct IndexStats {
  uint64_t documents = 0;    // live documents that have not failed; some may have expired
  uint64_t last_serial = 0;  // serial of the newest document
  uint64_t terms = 0;        // words and stems; each segment counts its own
  uint64_t records = 0;      // postings, numbers and points, including those of dead documents
  uint64_t segments = 0;
  uint64_t tail_vectors = 0;  // vectors that are not yet linked into their graph

  uint64_t bytes = 0;       // the sum of the five parts below
  uint64_t dead_bytes = 0;  // the share of `bytes` that maintenance will free
  uint64_t term_bytes = 0, column_bytes = 0, document_bytes = 0, key_bytes = 0, vector_bytes = 0;
};

}  // namespace cobnut::search
