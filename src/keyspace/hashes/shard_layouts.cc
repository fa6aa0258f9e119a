#include "keyspace/hashes/shard_layouts.h"

#include <atomic>

#include "base/assert.h"

namespace cobnut {
namespace {

std::atomic<size_t> use_bytes_of_all_shards{0};

}  // namespace

void ShardLayouts::add_hash(LayoutNumber number, int64_t fields) {
  if (number == kNoLayout) return;
  ASSERT(hold(number) != nullptr);
  uses_[number].hashes++;
  count_fields(number, fields);
}

void ShardLayouts::remove_hash(LayoutNumber number, int64_t fields) {
  if (number == kNoLayout) return;
  ASSERT(number < uses_.size() && uses_[number].hashes > 0);
  count_fields(number, -fields);
  if (--uses_[number].hashes == 0) may_hold_unused_ = true;
}

void ShardLayouts::release_unused() {
  if (!std::exchange(may_hold_unused_, false)) return;
  size_t numbers = 0;
  for (Use& use : uses_) {
    if (use.hashes == 0) use.reference = {};
    if (use.reference) numbers = use.reference.number() + size_t{1};
  }
  resize(numbers);
}

[[gnu::noinline]] bool ShardLayouts::acquire(LayoutNumber number) {
  LayoutReference reference(number);
  if (!reference) return false;
  if (number >= uses_.size()) resize(number + size_t{1});
  uses_[number].reference = std::move(reference);
  may_hold_unused_ = true;
  return true;
}

void ShardLayouts::resize(size_t numbers) {
  const size_t capacity = uses_.capacity();
  uses_.resize(numbers);
  if (numbers == 0) uses_ = std::vector<Use>();
  use_bytes_of_all_shards += (uses_.capacity() - capacity) * sizeof(Use);
}

size_t layout_memory_bytes() { return layout_table.bytes() + use_bytes_of_all_shards.load(); }

}  // namespace cobnut
