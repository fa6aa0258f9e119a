// Counts the hashes of one shard by layout, and holds one reference for each layout (H1). So making
// and freeing a hash writes nothing that other cores use. EntryStore counts each entry that it
// creates or frees, including stubs and the entries of flushed tables.
//
// Owner: the thread that holds the shard. Cost: 8 bytes for each number up to the highest in use.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "keyspace/hashes/layout_table.h"
#include "metrics/counters.h"

namespace cobnut {

class ShardLayouts {
 public:
  ShardLayouts() = default;
  ~ShardLayouts() { resize(0); }
  ShardLayouts(const ShardLayouts&) = delete;
  ShardLayouts& operator=(const ShardLayouts&) = delete;

  // Keeps the layout at least until release_unused(). Returns nullptr if no layout has this number.
  const Layout* hold(LayoutNumber number) {
    const bool is_held = number < uses_.size() && uses_[number].reference;
    return is_held || acquire(number) ? layout_table[number] : nullptr;
  }
  void release_unused();  // REQUIRES: no packed hash waits to be stored (H2)

  // These ignore kNoLayout. REQUIRES: somebody has a reference to the layout.
  void add_hash(LayoutNumber number, int64_t fields);
  void remove_hash(LayoutNumber number, int64_t fields);
  void count_fields(LayoutNumber number, int64_t change) {  // for a hash that changes in place
    if (number == kNoLayout) return;
    saved_bytes_.add(static_cast<uint64_t>(change) * layout_table[number]->saved_bytes_per_field());
  }
  // Returns about how much larger these hashes are in a file. Any thread may call it.
  uint64_t saved_bytes() const { return saved_bytes_.get(); }

  // Records that a hash stores names of its own, which a later layout may have.
  void note_own_names() { has_own_names_ = true; }
  bool has_own_names() const { return has_own_names_; }
  void forget_own_names() { has_own_names_ = false; }

 private:
  struct Use {
    LayoutReference reference;
    uint32_t hashes = 0;
  };

  bool acquire(LayoutNumber number);
  void resize(size_t numbers);

  std::vector<Use> uses_;  // indexed by LayoutNumber
  Counter saved_bytes_;
  bool may_hold_unused_ = false;
  bool has_own_names_ = false;
};

// Returns the memory of all layouts, and of the counts of all shards. Any thread may call it.
size_t layout_memory_bytes();

}  // namespace cobnut
