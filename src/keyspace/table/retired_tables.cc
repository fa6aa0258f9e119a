#include "keyspace/table/retired_tables.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "keyspace/values/lazy_free_debt.h"
#include "tier/tier.h"

namespace cobnut {

RetiredTables::~RetiredTables() {
  for (const Retired& retired : to_free_) lazy_free_debt.remove_waiting(retired.entry_bytes);
}

void RetiredTables::add(std::unique_ptr<Table> table) {
  table->detach();
  values_.waiting.add(table->keys());
  const bool is_pinned = std::ranges::find(pinned_, table.get()) != pinned_.end();
  Retired& retired = (is_pinned ? kept_ : to_free_).emplace_back(Retired{std::move(table)});
  weigh(retired);
  if (retired.table->map_weights != nullptr) {
    for (const MapWeight& weight : *retired.table->map_weights)
      retired.cold_bytes += weight.cold_bytes;
  }
  if (retired.cold_bytes > 0) entries_.tier()->segments.add_flushed(retired.cold_bytes);
  if (is_pinned) return;
  lazy_free_debt.add_waiting(retired.entry_bytes);
  pay_debt(retired.entry_bytes);
}

void RetiredTables::pay_debt(size_t bytes_max) {
  CollectionHeap& heap = entries_.heap();
  const auto held = [&] { return entries_.used_bytes() - heap.living_bytes() + heap.used_bytes(); };
  const size_t before = held();
  while (lazy_free_debt.is_due() && before < held() + bytes_max) {
    if (!heap.free_step() && !free_step()) return;
  }
}

void RetiredTables::pin(std::span<const std::unique_ptr<Table>> tables) {
  for (const Retired& retired : kept_) lazy_free_debt.add_waiting(retired.entry_bytes);
  std::ranges::move(kept_, std::back_inserter(to_free_));
  kept_.clear();
  pinned_.clear();
  for (const std::unique_ptr<Table>& table : tables) pinned_.push_back(table.get());
}

// Updates the totals with the memory that the table uses now.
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
  const auto discarded = [this] { return values_.waiting.get() + values_.freed.get(); };
  const uint64_t discarded_before = discarded();
  const size_t pool_bytes = entries_.pool().used_bytes();
  const bool more = retired.table->clear_step();
  lazy_free_debt.note_freed(pool_bytes - entries_.pool().used_bytes());
  const size_t cleared = keys - retired.table->keys();
  const uint64_t large = discarded() - discarded_before;  // the heap counts these
  values_.waiting.add(0 - uint64_t{cleared});
  values_.freed.add(cleared - large);
  if (more) {
    const size_t before = retired.entry_bytes;
    weigh(retired);
    lazy_free_debt.remove_waiting(before - retired.entry_bytes);
  } else {
    lazy_free_debt.remove_waiting(retired.entry_bytes);
    entries_.add_retired_bytes(0 - retired.entry_bytes);
    metadata_bytes_ -= retired.metadata_bytes;
    if (retired.cold_bytes > 0) entries_.tier()->segments.remove_flushed(retired.cold_bytes);
    to_free_.pop_back();
  }
  return true;
}

}  // namespace cobnut
