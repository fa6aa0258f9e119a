// Records of one size that never move, numbered by slots.
//
// One thread at a time allocates and releases. Any thread may use the record of a slot that it was
// told of. Memory comes in chunks of at least 64 KiB, and returns only when all of it does.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace cobnut::search::ann {

using Slot = uint32_t;
constexpr Slot kNoSlot = UINT32_MAX;

class Records {
 public:
  explicit Records(size_t record_bytes);
  ~Records();

  char* at(Slot slot) const {
    const auto chunk = static_cast<size_t>(static_cast<__uint128_t>(slot) * reciprocal_ >> 64);
    return table_.load(std::memory_order_acquire)[chunk] +
           (slot - chunk * chunk_records_) * record_bytes_;
  }
  // Returns one more than the highest slot that was ever in use.
  Slot end() const { return end_.load(std::memory_order_acquire); }

  Slot allocate();  // a new record is zero, and a reused one is as it was left
  void release(Slot slot) { free_.push_back(slot); }

  size_t record_bytes() const { return record_bytes_; }
  size_t chunk_records() const { return chunk_records_; }
  size_t bytes() const;

 private:
  struct Block {
    char* memory;
    size_t bytes;
  };

  void add_chunk();
  void add_block();

  const size_t record_bytes_, chunk_bytes_, chunk_records_;
  const uint64_t reciprocal_;  // 2^64 / chunk_records_, rounded up

  std::atomic<char**> table_{nullptr};  // array of pointers to the chunks
  std::atomic<Slot> end_{0};

  std::vector<std::vector<char*>> tables_;  // readers may still use the older, smaller ones
  std::vector<Block> blocks_;               // each has one or more chunks
  size_t blocks_bytes_ = 0, chunks_ = 0;
  std::vector<Slot> free_;
};

}  // namespace cobnut::search::ann
