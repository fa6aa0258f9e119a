// Maps keys to shards. The hash slots are divided into one equal range for each shard, so the high
// bits of a slot number are the index of its shard.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "shard/shard.h"

namespace cobnut {

// The shards of the process, in one array in the order of their slots. Fixed once build() has run.
class ShardMap {
 public:
  static constexpr size_t kCountMax = kSlots / 4;

  ShardMap() = default;
  ~ShardMap();
  ShardMap(const ShardMap&) = delete;
  ShardMap& operator=(const ShardMap&) = delete;

  void build(size_t count, const ShardSetup& setup);  // REQUIRES: `count` is a power of two

  size_t index_of(Position position) const { return index_of_slot(slot_of(position)); }
  size_t index_of_slot(uint32_t slot) const { return slot >> slot_shift_; }
  uint32_t first_slot(size_t index) const { return static_cast<uint32_t>(index << slot_shift_); }
  int slot_shift() const { return slot_shift_; }
  Shard& of(Position position) const { return *shards_[index_of(position)]; }

  std::span<Shard* const> all() const { return shards_; }
  size_t size() const { return shards_.size(); }
  // Returns whether there are too many shards for their fields to stay in one core's cache.
  bool outgrow_cache() const { return size() > 64; }
  Shard* operator[](size_t index) const { return shards_[index]; }
  auto begin() const { return shards_.begin(); }
  auto end() const { return shards_.end(); }
  // Returns whether every shard is locked, by whichever thread. It is meant for assertions.
  bool are_all_held() const {
    return std::ranges::all_of(shards_, [](const Shard* shard) { return shard->lock.held(); });
  }

 private:
  char* array_ = nullptr;
  std::vector<Shard*> shards_;
  int slot_shift_ = 0;
};

// A bit set of shards, such as those that a command needs or holds. It allocates nothing, and a
// scan of the set takes one step for 64 shards.
class ShardSet {
 public:
  // REQUIRES: the map is built, and outlives the set.
  explicit ShardSet(const ShardMap& map) : map_(map) {}
  ShardSet(const ShardMap& map, std::span<Shard* const> shards) : ShardSet(map) {
    for (const Shard* shard : shards) add_shard(shard->lock.id());
  }

  void add(Position position) { add_shard(map_.index_of(position)); }
  void add(Bytes key) { add(key_position(key)); }
  void add_shard(size_t index) { words_[index / kWordBits] |= bit_of(index); }
  void add_all() { std::fill_n(words_.begin(), word_count(), full_word()); }
  void remove_shard(size_t index) { words_[index / kWordBits] &= ~bit_of(index); }
  void clear() { std::fill_n(words_.begin(), word_count(), uint64_t{0}); }

  bool has(size_t index) const { return (words_[index / kWordBits] >> index % kWordBits & 1) != 0; }
  bool has_all() const { return are_all_words(full_word()); }
  bool empty() const { return are_all_words(0); }
  const ShardMap& map() const { return map_; }
  // Calls f(Shard&) for each shard of the set, in the order of their slots.
  template <typename F>
  void each(F f) const {
    for (size_t word = 0; word < word_count(); word++) {
      for (uint64_t bits = words_[word]; bits != 0; bits &= bits - 1)
        f(*map_[word * kWordBits + static_cast<size_t>(std::countr_zero(bits))]);
    }
  }

 private:
  static constexpr size_t kWordBits = 64;

  static uint64_t bit_of(size_t index) { return uint64_t{1} << index % kWordBits; }
  size_t word_count() const { return (map_.size() + kWordBits - 1) / kWordBits; }
  uint64_t full_word() const {
    return map_.size() < kWordBits ? bit_of(map_.size()) - 1 : UINT64_MAX;
  }
  bool are_all_words(uint64_t bits) const {
    return std::ranges::all_of(std::span(words_).first(word_count()),
                               [bits](uint64_t word) { return word == bits; });
  }

  const ShardMap& map_;
  std::array<uint64_t, ShardMap::kCountMax / kWordBits> words_{};
};

}  // namespace cobnut
