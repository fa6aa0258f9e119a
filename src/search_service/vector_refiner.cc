#include "search_service/vector_refiner.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "search/vector/store.h"

namespace cobnut::search_service {

// Backfills go first. Otherwise an index that has fitted before a restart might not fit after it.
void VectorRefiner::tick(std::span<const IndexPointer> indexes, bool is_out_of_memory) {
  const bool may_begin = std::ranges::none_of(indexes, &LiveIndex::is_backfilling);
  for (const IndexPointer& index : indexes) {
    for (search::VectorStore* store : index->index.vector_stores()) {
      if (is_out_of_memory) has_run_out_ |= store->abandon_refining();
      const search::VectorCodes codes = store->codes();
      if (codes == search::VectorCodes::kTooCoarse && may_begin) begin(indexes, *index, *store);
      if (codes == search::VectorCodes::kRefining) confirm_if_fitting(*index, *store);
    }
  }
}

void VectorRefiner::begin(std::span<const IndexPointer> indexes, const LiveIndex& index,
                          search::VectorStore& store) {
  constexpr const char* kReason = "its vectors are so close together that it needs floats";
  const std::string name = printable(index.definition().name, 128);
  const size_t bytes = store.stats().bytes_wanted;
  if (!has_room(indexes, bytes)) {
    if (std::exchange(has_warned_, true)) return;
    log::warning("search", "the index '{}' is slow until maxmemory has room for {} more bytes: {}",
                 name, bytes, kReason);
  } else if (store.begin_refining()) {
    has_warned_ = false;
    log::info("search", "the index '{}' takes {} more bytes: {}", name, bytes, kReason);
  }
}

// Only now is it known whether eviction or demotion could make the room.
void VectorRefiner::confirm_if_fitting(LiveIndex& index, search::VectorStore& store) {
  if (store.stats().bytes_wanted > 0) return;
  index.queue.recount();
  const size_t limit = own_limit(server_);
  if (limit == 0 || server_.budget.used() <= limit + growth_tolerated(server_))
    store.confirm_refining();
}

// Eviction shrinks the indexes too, but demotion does not. An eighth of the limit stays for writes.
bool VectorRefiner::has_room(std::span<const IndexPointer> indexes, size_t bytes) const {
  const size_t limit = own_limit(server_);
  if (limit == 0 || (!has_run_out_ && has_evictable_keys(server_))) return true;
  size_t bytes_of_indexes = 0;
  for (const IndexPointer& index : indexes) {
    bytes_of_indexes += index->queue.counted_bytes();
    for (const search::VectorStore* store : index->index.vector_stores()) {
      if (store->codes() == search::VectorCodes::kRefining) bytes += store->stats().bytes_wanted;
    }
  }
  const bool may_demote = !has_run_out_ && has_values_to_demote(server_);
  return (may_demote ? bytes_of_indexes : server_.budget.used()) + bytes <= limit - limit / 8;
}

}  // namespace cobnut::search_service
