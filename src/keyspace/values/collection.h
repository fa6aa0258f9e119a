// The base class of large hashes, lists, sets, sorted sets and streams. Each is an object of its
// own, and the key's entry holds an 8-byte pointer to it. A small collection is not a Collection.
// Its bytes are packed into the entry, like a string.
//
// A Collection allocates from the CollectionHeap of its shard, which counts the memory. RENAME to a
// key in another shard moves the object without copying its elements.
//
// Owner: the thread that holds the shard. Readers that share the shard call const functions
// concurrently, so those must not write anything.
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

// Counts the values that are freed incrementally, which are large values and all values of a
// flushed database. The thread that holds the shard writes the counters, and INFO reads them from
// any thread.
struct LazyFreeStats {
  Counter waiting;  // lazyfree_pending_objects in INFO
  Counter freed;    // lazyfreed_objects in INFO
};

// Allocates and counts the memory of a shard's collections, and queues the values that wait to be
// freed incrementally. If the system has no memory left, an allocation ends the process, as in
// Redis. maxmemory prevents that, because it is checked before every command that may need memory.
class CollectionHeap {
 public:
  explicit CollectionHeap(LargeAllocator& allocator)
      : allocator_(allocator), discarded_blocks_(allocator) {}
  CollectionHeap(const CollectionHeap&) = delete;
  CollectionHeap& operator=(const CollectionHeap&) = delete;
  ~CollectionHeap();

  size_t used_bytes() const { return used_bytes_ + discarded_blocks_.held_bytes(); }
  // Returns used_bytes() without the discarded values that wait to be freed.
  size_t living_bytes() const { return used_bytes_ - waiting_bytes_; }

  // Frees a collection that no entry refers to any more. A small one is freed at once, and a large
  // one incrementally. An observed one counts as discarded at once, but stays intact until its
  // observation ends. This call may also free values that were discarded earlier
  // (lazy_free_debt.h).
  void discard(Collection* collection);
  // Frees a block of the shard's allocator, either at once or incrementally if it is large.
  void discard(char* block, size_t bytes);
  // Call it before a value of this shard grows by `bytes`. It may free discarded values.
  void before_growth(size_t bytes);
  // Frees a part of the discarded values, for some microseconds. Returns true if more is left.
  bool free_step();
  LazyFreeStats& lazy_free_stats() { return lazy_free_stats_; }

 private:
  friend class Collection;
  void enqueue(Collection* collection);
  void release(char* block, size_t bytes);
  void pay_debt(size_t bytes_max);

  LargeAllocator& allocator_;
  size_t used_bytes_ = 0;     // size of all collections, including the discarded ones
  size_t waiting_bytes_ = 0;  // the part of used_bytes_ that is discarded and waits to be freed
  std::vector<Collection*> discarded_;
  DiscardedBlocks discarded_blocks_;
  LazyFreeStats lazy_free_stats_;

  struct Observation {
    MemberObserver* observer;
    bool is_discarded = false;
  };
  // The observed collections. Keeping their observers here saves a pointer in every Collection.
  std::unordered_map<const Collection*, Observation> observed_;
};

class Collection {
 public:
  // REQUIRES: every block was released.
  // The destructor and reap() are inline, because tests that are built with RTTI derive from this
  // class.
  virtual ~Collection() {
    ASSERT_EQ(bytes_, size_t{object_bytes_});
    heap_->used_bytes_ -= bytes_;
  }
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;

  virtual size_t elements() const = 0;
  // Releases blocks that hold about `elements` elements, in any order. Returns false when nothing
  // is left, and the object may then be deleted. After the first call, no other function is called
  // until the last.
  virtual bool free_some(size_t elements) = 0;
  virtual Collection* copy(CollectionHeap& to) const = 0;  // makes a deep copy in O(n)

  // prefetch() loads into the cache what lookups of these members read first, so that their cache
  // misses overlap. It is only a hint, and takes at most kPrefetchMost members.
  static constexpr size_t kPrefetchMost = 32;
  virtual void prefetch(std::span<const Bytes> /*members*/) const {}

  // Returns the earliest deadline of any member in Unix ms, or INT64_MAX if there is none. The
  // keyspace calls reap() soon after that time. The result may be too early, if that member was
  // removed or got a later deadline, but it is never too late.
  virtual int64_t next_expiry_ms() const { return INT64_MAX; }
  // reap() removes up to about `limit` members that have expired at `now_ms`, and returns how many
  // it removed. It calls `reaped` before it removes each one, unless `reaped` is an empty function.
  using Reaped = std::function<void(Bytes member)>;
  virtual size_t reap(int64_t /*now_ms*/, size_t /*limit*/, const Reaped& /*reaped*/) { return 0; }

  // Returns the size of the object and its blocks, including the allocator's rounding.
  size_t bytes() const { return bytes_; }
  // Returns the size that was last added to the totals of the key's map (M2 in shard_maps.h), or 0
  // if the collection has not been counted yet.
  size_t counted_bytes() const { return counted_bytes_; }
  void count_bytes() { counted_bytes_ = bytes_ & ((uint64_t{1} << 47) - 1); }
  // Hands the collection over to another shard's heap. REQUIRES: both shards are held.
  void move_to(CollectionHeap& heap);
  bool is_on(const CollectionHeap& heap) const { return heap_ == &heap; }

  // A collection has at most one observer (member_observer.h).
  bool is_observed() const { return is_observed_; }
  void begin_observation(MemberObserver& observer);
  void end_observation();

  static void* operator new(size_t bytes);
  static void operator delete(void* object, size_t bytes);

 protected:
  // `object_bytes` is the sizeof of the derived class.
  Collection(CollectionHeap& heap, size_t object_bytes);

  char* allocate(size_t bytes);  // returns a block aligned to 16 bytes, never nullptr
  char* reallocate(char* block, size_t old_bytes, size_t bytes);
  // Like reallocate(), for a block that has never been larger. The new bytes are zero, and take no
  // resident memory yet if possible. Returns nullptr, and changes nothing, if memory runs out.
  char* grow_with_zeros(char* block, size_t old_bytes, size_t bytes);
  // Frees a block. `bytes` must be the size that was allocated, and release(nullptr, 0) is allowed.
  void release(char* block, size_t bytes);

  MemberObserver& observer() const;  // REQUIRES: is_observed()

 private:
  CollectionHeap* heap_;
  size_t bytes_;
  const size_t object_bytes_ : 16;
  size_t counted_bytes_ : 47 = 0;
  bool is_observed_ : 1 = false;
};

}  // namespace cobnut
