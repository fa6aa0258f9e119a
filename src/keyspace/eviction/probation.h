// Keeps new keys "on probation", so that keys which are hardly used are evicted early. One object
// serves one domain of keys (key_domains.h) in one shard. The idea is that of S3-FIFO (Yang and
// others, SOSP 2023), without its main queue of all keys. There are two parts:
//
//   ring    A FIFO queue with the positions of the newest keys. Its oldest key is "due" while the
//           ring has more than a tenth of the domain, in keys or in bytes. A due key is evicted
//           unless it has had two hits (usage.h).
//   ghosts  One byte of the hash of each recently removed key, in buckets of four. A new key that
//           finds its ghost skips the ring. One in 64 other keys matches a ghost by chance.
//
// Invariants:
// - Ring and ghosts are only hints. The search of the table (eviction.h) can evict every key, so
//   losing them never causes a write to be refused.
// - The ring is not updated when a key is removed. Its item then refers to no key, or to a key that
//   was stored again and has skipped probation thanks to its ghost.
// - Memory is touched and counted gradually, at most 16 bytes for each key that is added or
//   removed. So a full cache does not jump above its limit when probation begins.
//
// Owner: the thread that holds the shard. Cost: two bytes for each key, plus 80 bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/hash.h"

namespace cobnut {

struct DomainSize {
  uint64_t keys = 0, bytes = 0;
};

class Probation {
 public:
  // Ring and ghosts stop growing at this many keys, where they take 128 MiB.
  static constexpr uint64_t kKeysMax = 1 << 26;
  static constexpr uint64_t kKeysForRingMin = 32;
  static constexpr int kDatabaseBits = 12, kSizeBits = 6;
  static constexpr Position kKeptBits = ~Position{0} << (kDatabaseBits + kSizeBits);

  // Sizes the ring and the ghosts for `keys` keys. Their memory is added to `account` while this
  // object lives. If an allocation fails, that part simply remembers nothing.
  Probation(uint64_t keys, size_t& account);
  ~Probation();
  Probation(const Probation&) = delete;
  Probation& operator=(const Probation&) = delete;

  bool is_too_large_for(uint64_t keys) const { return keys + kSlackKeys < keys_ / 2; }
  bool is_too_small_for(uint64_t keys) const {
    return keys > keys_ + keys_ / 2 + kSlackKeys && keys_ < kKeysMax;
  }

  // -- the ring of new keys
  struct Item {
    int db;
    Position position;  // only the bits in kKeptBits are set
  };
  bool has_ring() const { return capacity_ > 0; }
  // Appends a new key. A full ring drops its oldest item first.
  void push(int db, Position position, size_t bytes);
  bool is_due(DomainSize domain) const;
  // REQUIRES: the ring is not empty, for both oldest() and pop(). If is_due() was true, the ring
  // still has an item after one pop().
  Item oldest() const;
  void pop();

  // -- the ghosts of removed keys
  void add_ghost(Position position);
  bool take_ghost(Position position);

 private:
  // Tolerance for resizing, because a shard's key count varies widely when it is small.
  static constexpr uint64_t kSlackKeys = 8;

  uint32_t* bucket_of(Position position) const;

  size_t& account_;
  const uint64_t keys_;  // the number of keys that it was sized for

  // The ring. From the high bits down, an item holds the position, log2 of the size, and the
  // database.
  std::unique_ptr<uint64_t[]> items_;
  uint32_t capacity_ = 0, touched_items_ = 0;
  uint32_t first_ = 0, count_ = 0;
  uint64_t item_bytes_ = 0;  // total size of the ring's keys, each rounded down to a power of two

  // Four ghosts each, with the newest in the lowest byte. A byte of 0 is empty.
  std::unique_ptr<uint32_t[]> buckets_;
  uint32_t bucket_count_ = 0, touched_buckets_ = 0;
};

}  // namespace cobnut
