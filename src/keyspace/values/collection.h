// The form of a large hash, list, set, sorted set or stream: an object of its own, to which the
// entry of the key has an 8-byte pointer. A small collection is no Collection, but a run of bytes
// in the entry, like a string.
//
// Its memory comes from the CollectionHeap of its shard, which counts it. RENAME to a key of
// another shard moves the object without copying its elements. Owner: the thread that holds the
// shard. Readers that share the shard call const functions side by side, so these write nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <new>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "keyspace/values/entry.h"
#include "memory/discarded.h"
#include "memory/large.h"
#include "metrics/counters.h"

namespace cobnut {

class Collection;
class MemberObserver;

// Counts values that are freed in slices: large ones, and all of a flushed database. Written by the
// thread that holds the shard, read by INFO from any thread.
struct LazyFreeStats {
  Counter waiting;  // lazyfree_pending_objects
  Counter freed;    // lazyfreed_objects
};

// The memory of a shard's collections, and the values that wait to be freed in slices. If the
// system has no memory left, the process ends here, as Redis does. maxmemory prevents that: it is
// checked before every command that may need memory.
class CollectionHeap {
 public:
  explicit CollectionHeap(LargeAllocator& allocator)
      : allocator_(allocator), discarded_blocks_(allocator) {}
  CollectionHeap(const CollectionHeap&) = delete;
  CollectionHeap& operator=(const CollectionHeap&) = delete;
  ~CollectionHeap();

  size_t used_bytes() const { return used_bytes_ + discarded_blocks_.held_bytes(); }
  // The same without what was discarded.
  size_t living_bytes() const { return used_bytes_ - waiting_bytes_; }

  // Frees a value that no entry holds any more: a small one at once, a large one in slices. One
  // that is observed counts as discarded at once, but stays intact until its observer leaves.
  // lazy_free_debt.h says when the caller frees a part of what waits.
  void discard(Collection* collection);
  // The same for a block of the shard's allocator.
  void discard(char* block, size_t bytes);
  // Call it before a value of this shard grows by `bytes`. It may free discarded values.
  void before_growth(size_t bytes);
  // Frees one slice, which takes some microseconds. True: more is left.
  bool free_step();
  LazyFreeStats& lazy_free_stats() { return lazy_free_stats_; }

 private:
  friend class Collection;
  void enqueue(Collection* collection);
  void release(char* block, size_t bytes);
  void pay_debt(size_t bytes_max);

  LargeAllocator& allocator_;
  size_t used_bytes_ = 0;     // of all collections, those that wait to be freed included
  size_t waiting_bytes_ = 0;  // of those
  std::vector<Collection*> discarded_;
  DiscardedBlocks discarded_blocks_;
  LazyFreeStats lazy_free_stats_;

  struct Observation {
    MemberObserver* observer;
    bool is_discarded = false;
  };
  std::unordered_map<const Collection*, Observation> observed_;  // saves each collection a pointer
};

class Collection {
 public:
  // REQUIRES: every block was released. Inline, as reap(): tests derive from it with RTTI.
  virtual ~Collection() {
    ASSERT_EQ(bytes_, size_t{object_bytes_});
    heap_->used_bytes_ -= bytes_;
  }
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;

  virtual size_t elements() const = 0;
  // Releases blocks that hold about `elements` elements, in any order. False: nothing is left, the
  // object may be deleted. Between the first call and the last nothing else is called.
  virtual bool free_some(size_t elements) = 0;
  virtual Collection* copy(CollectionHeap& to) const = 0;  // all of it: O(n)

  // Prefetches what lookups of these members read first, so that their cache misses overlap. Only a
  // hint, for at most kPrefetchMost members.
  static constexpr size_t kPrefetchMost = 32;
  virtual void prefetch(std::span<const Bytes> /*members*/) const {}

  // The earliest deadline of a member (Unix ms), or INT64_MAX. The keyspace calls reap() soon after
  // it. It may be too early, if that member was removed or got a later deadline, but never too
  // late.
  virtual int64_t next_expiry_ms() const { return INT64_MAX; }
  // Removes about `limit` of the members that have expired at now_ms. Returns how many. `reaped`
  // sees each before it goes; it may be empty.
  using Reaped = std::function<void(Bytes member)>;
  virtual size_t reap(int64_t /*now_ms*/, size_t /*limit*/, const Reaped& /*reaped*/) { return 0; }

  // The object and its blocks, as they are rounded up.
  size_t bytes() const { return bytes_; }
  // The size with which it counts in its map (M2 of shard_maps.h). 0: it has not been counted.
  size_t counted_bytes() const { return counted_bytes_; }
  void count_bytes() { counted_bytes_ = bytes_ & ((uint64_t{1} << 47) - 1); }
  void move_to(CollectionHeap& heap);  // to another shard. REQUIRES: both shards are held
  bool is_on(const CollectionHeap& heap) const { return heap_ == &heap; }

  // A collection has at most one observer (member_observer.h).
  bool is_observed() const { return is_observed_; }
  void begin_observation(MemberObserver& observer);
  void end_observation();

  static void* operator new(size_t bytes);
  static void operator delete(void* object, size_t bytes);

 protected:
  // `object_bytes`: sizeof the derived class.
  Collection(CollectionHeap& heap, size_t object_bytes);

  char* allocate(size_t bytes);  // aligned to 16, never nullptr
  char* reallocate(char* block, size_t old_bytes, size_t bytes);
  void release(char* block, size_t bytes);  // `bytes` as allocated; nullptr with 0 is fine

  MemberObserver& observer() const;  // REQUIRES: is_observed()

 private:
  CollectionHeap* heap_;
  size_t bytes_;
  const size_t object_bytes_ : 16;
  size_t counted_bytes_ : 47 = 0;
  bool is_observed_ : 1 = false;
};

}  // namespace cobnut
