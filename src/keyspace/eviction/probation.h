// The ring and the ghosts of one group of keys in one shard. The idea is that of S3-FIFO (Yang and
// others, SOSP 2023), without its list through all keys.
//
//   ring    the positions of the newest keys. The oldest is due while they are more than a tenth of
//           the group, in keys or in bytes. It is evicted unless it had two hits (usage.h)
//   ghosts  one byte of the hash of each key that was removed lately, in buckets of four. A new key
//           that finds its ghost skips the ring. One in 64 others finds a wrong one
//
// Invariants:
// - Both are only hints. The hand can evict every key, so losing them refuses no write.
// - Nothing updates the ring when a key goes. Its item then names no key, or one that has returned
//   and is settled by its ghost.
// - Memory is touched and counted step by step, at most 16 bytes for each key that comes or goes.
//   So a full cache does not jump above its limit when probation begins.
//
// Owner: the thread that holds the shard. Cost: two bytes for each key, and 80 bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/hash.h"

namespace cobnut {

struct GroupSize {
  uint64_t keys = 0, bytes = 0;
};

class Probation {
 public:
  static constexpr uint64_t kKeysMax = 1 << 26;  // more keys get no more than these 128 MiB
  static constexpr uint64_t kKeysForRingMin = 32;
  static constexpr int kDatabaseBits = 12, kSizeBits = 6;
  static constexpr Position kKeptBits = ~Position{0} << (kDatabaseBits + kSizeBits);

  // It adds its bytes to `account` for as long as it lives. Without memory it remembers nothing.
  Probation(uint64_t keys, size_t& account);
  ~Probation();
  Probation(const Probation&) = delete;
  Probation& operator=(const Probation&) = delete;

  bool is_too_large_for(uint64_t keys) const { return keys + kSlackKeys < keys_ / 2; }
  bool is_too_small_for(uint64_t keys) const {
    return keys > keys_ + keys_ / 2 + kSlackKeys && keys_ < kKeysMax;
  }

  // -- the ring
  struct Item {
    int db;
    Position position;  // only its kKeptBits
  };
  bool has_ring() const { return capacity_ > 0; }
  void push(int db, Position position, size_t bytes);  // a full ring forgets its oldest item
  bool is_due(GroupSize group) const;
  // These two REQUIRE an item. One is left after the pop() of an item that was due.
  Item oldest() const;
  void pop();

  // -- the ghosts
  void add_ghost(Position position);
  bool take_ghost(Position position);

 private:
  static constexpr uint64_t kSlackKeys = 8;  // the few keys of a shard vary much

  uint32_t* bucket_of(Position position) const;

  size_t& account_;
  const uint64_t keys_;  // it was made for so many

  std::unique_ptr<uint64_t[]> items_;  // position . log2 of the size . database
  uint32_t capacity_ = 0, touched_items_ = 0;
  uint32_t first_ = 0, count_ = 0;
  uint64_t item_bytes_ = 0;  // the sum of the sizes, each rounded down to a power of two

  std::unique_ptr<uint32_t[]> buckets_;  // the lowest byte is the newest ghost; 0: none
  uint32_t bucket_count_ = 0, touched_buckets_ = 0;
};

}  // namespace cobnut
