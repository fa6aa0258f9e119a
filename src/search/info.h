// The reply of FT.INFO. It has Redis's fields in Redis's order, since clients read by position.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>

#include "search/schema/definition.h"

namespace cobnut {
class Reply;
}

namespace cobnut::search {

class VectorStore;
struct IndexStats;

// What the server knows about an index.
struct IndexState {
  bool backfilling = false;
  double backfill_progress = 1;  // from 0 to 1
  bool out_of_memory = false;    // the backfill pauses at maxmemory
  double indexing_ms = 0;
  uint64_t uses = 0;
  std::array<bool, 4> dialects_used{};
  uint64_t cursors = 0, cursors_max = 0;  // open cursors of this index, and their limit
  uint64_t all_cursors = 0;               // open cursors of all indexes
  uint64_t failures = 0;
  std::string last_error, last_error_key;  // empty if there was no error
};

// `stores` are those of this node, as Index::vector_stores() has them. The index covers
// `cached_only_maps`, but lacks their rows that are not in memory.
void write_info(Reply& reply, const Definition& definition, const IndexStats& stats,
                const IndexState& state, std::span<VectorStore* const> stores = {},
                std::span<const std::string> cached_only_maps = {});

}  // namespace cobnut::search
