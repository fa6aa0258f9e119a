#include "keyspace/table/retired_tables.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tier/tier.h"

namespace cobnut {

void RetiredTables::add(std::unique_ptr<Table> table) {
  table->detach();
  values_.waiting.add(table->keys());
  const bool is_pinned = std::ranges::find(pinned_, table.get()) != pinned_.end();
  Retired& retired = (is_pinned ? kept_ : to_free_).emplace_back(Retired{std::move(table)});
  weigh(retired);
  if (retired.table->map_weights == nullptr) return;
  for (const MapWeight& weight : *retired.table->map_weights)
    retired.cold_bytes += weight.cold_bytes;
  if (retired.cold_bytes > 0) entries_.tier()->segments.add_flushed(retired.cold_bytes);
}

void RetiredTables::pin(std::span<const std::unique_ptr<Table>> tables) {
  std::ranges::move(kept_, std::back_inserter(to_free_));
  kept_.clear();
  pinned_.clear();
  for (const std::unique_ptr<Table>& table : tables) pinned_.push_back(table.get());
}

// Keeps the sums up with what the table takes now.
void RetiredTables::weigh(Retired& retired) {
  const Table& table = *retired.table;
  // Without keys it takes none, though a value that was moved away may still be in its account.
  const size_t entry_bytes = table.keys() == 0 ? 0 : table.entry_bytes();
  const size_t metadata_bytes = table.metadata_bytes() + table.segment_bytes();
  entries_.add_retired_bytes(entry_bytes - std::exchange(retired.entry_bytes, entry_bytes));
  metadata_bytes_ += metadata_bytes - std::exchange(retired.metadata_bytes, metadata_bytes);
}

bool RetiredTables::free_step() {
  if (to_free_.empty()) return false;
  Retired& retired = to_free_.back();
  const size_t keys = retired.table->keys();
  const uint64_t waiting = values_.waiting.get();
  const bool more = retired.table->clear_step();
  const size_t cleared = keys - retired.table->keys();
  const uint64_t large = values_.waiting.get() - waiting;  // of these, which go on waiting
  values_.waiting.add(0 - uint64_t{cleared});
  values_.freed.add(cleared - large);
  if (more) {
    weigh(retired);
  } else {
    entries_.add_retired_bytes(0 - retired.entry_bytes);
    metadata_bytes_ -= retired.metadata_bytes;
    if (retired.cold_bytes > 0) entries_.tier()->segments.remove_flushed(retired.cold_bytes);
    to_free_.pop_back();
  }
  return true;
}

}  // namespace cobnut
