#include "keyspace/values/collection.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "keyspace/values/lazy_free_debt.h"
#include "keyspace/values/member_observer.h"

namespace cobnut {
namespace {

// Elements whose blocks are freed between two looks at the clock: about 10 us.
constexpr size_t kFreedPerStep = 1024;
// Larger ones wait to be freed in steps: as in Redis, whose lazyfreed_objects tells how many did.
constexpr size_t kFreedAtOnceMost = 64;

[[noreturn]] void out_of_memory() {
  ASSERT(!"the system has no more memory for collections: set maxmemory below what it has");
  abort();
}

// A value may allocate while it is freed, as a stream does that reorders its producers. That must
// not pay the debt, which would free the same value a second time.
constinit thread_local bool is_freeing_collection = false;

}  // namespace

CollectionHeap::~CollectionHeap() {
  while (free_step()) {
  }
  ASSERT_EQ(used_bytes_, size_t{0});
}

void CollectionHeap::discard(Collection* collection) {
  const size_t bytes = collection->bytes();
  if (collection->elements() > kFreedAtOnceMost || collection->is_observed()) {
    lazy_free_stats_.waiting.add(1);
    waiting_bytes_ += bytes;
    if (collection->is_observed()) {
      Observation& observation = observed_.at(collection);
      observation.is_discarded = true;
      return observation.observer->on_discard();
    }
    enqueue(collection);
  } else {
    while (collection->free_some(kFreedPerStep)) {
    }
    delete collection;
  }
  pay_debt(bytes);
}

void CollectionHeap::discard(char* block, size_t bytes) {
  release(block, bytes);
  if (bytes > DiscardedBlocks::kSliceBytes) pay_debt(bytes);
}

void CollectionHeap::before_growth(size_t bytes) {
  lazy_free_debt.note_allocated(bytes);
  pay_debt(bytes);
}

void CollectionHeap::enqueue(Collection* collection) {
  discarded_.push_back(collection);
  lazy_free_debt.add_waiting(collection->bytes());
}

// free_step() leads here, so this must not pay the debt.
void CollectionHeap::release(char* block, size_t bytes) {
  const size_t before = discarded_blocks_.held_bytes();
  discarded_blocks_.add(block, bytes);
  const size_t queued = discarded_blocks_.held_bytes() - before;
  queued == 0 ? lazy_free_debt.note_freed(bytes) : lazy_free_debt.add_waiting(queued);
}

void CollectionHeap::pay_debt(size_t bytes_max) {
  if (!lazy_free_debt.is_due() || is_freeing_collection) return;
  const size_t before = used_bytes();
  while (free_step() && before - used_bytes() < bytes_max && lazy_free_debt.is_due()) {
  }
}

bool CollectionHeap::free_step() {
  if (!discarded_blocks_.empty()) {
    const size_t before = discarded_blocks_.held_bytes();
    discarded_blocks_.step();
    lazy_free_debt.note_freed(before - discarded_blocks_.held_bytes());
    lazy_free_debt.remove_waiting(before - discarded_blocks_.held_bytes());
  } else if (!discarded_.empty()) {
    Collection* const collection = discarded_.back();
    const size_t before = collection->bytes();
    is_freeing_collection = true;
    const bool has_more = collection->free_some(kFreedPerStep);
    is_freeing_collection = false;
    const size_t freed = before - (has_more ? collection->bytes() : 0);
    waiting_bytes_ -= freed;
    lazy_free_debt.remove_waiting(freed);
    if (!has_more) {
      delete collection;
      discarded_.pop_back();
      lazy_free_stats_.waiting.add(0 - uint64_t{1});
      lazy_free_stats_.freed.add(1);
    }
  }
  return !discarded_.empty() || !discarded_blocks_.empty();
}

Collection::Collection(CollectionHeap& heap, size_t object_bytes)
    : heap_(&heap), bytes_(object_bytes), object_bytes_(object_bytes & UINT16_MAX) {
  ASSERT_EQ(size_t{object_bytes_}, object_bytes);
  heap.used_bytes_ += object_bytes;
}

void Collection::move_to(CollectionHeap& heap) {
  if (is_on(heap)) return;
  if (is_observed()) observer().before_move();
  ASSERT(!is_observed());
  heap_->used_bytes_ -= bytes_;
  heap_ = &heap;
  heap.used_bytes_ += bytes_;
}

void Collection::begin_observation(MemberObserver& observer) {
  ASSERT(!is_observed());
  heap_->observed_[this] = {.observer = &observer};
  is_observed_ = true;
}

void Collection::end_observation() {
  ASSERT(is_observed());
  if (heap_->observed_.at(this).is_discarded) heap_->enqueue(this);
  heap_->observed_.erase(this);
  is_observed_ = false;
}

MemberObserver& Collection::observer() const { return *heap_->observed_.at(this).observer; }

void* Collection::operator new(size_t bytes) {
  void* object = malloc(bytes);
  if (object == nullptr) out_of_memory();
  return object;
}

void Collection::operator delete(void* object, size_t) { free(object); }

char* Collection::allocate(size_t bytes) {
  LargeAllocator& allocator = heap_->allocator_;
  heap_->before_growth(bytes);
  char* block = allocator.allocate(bytes);
  if (block == nullptr) out_of_memory();
  const size_t held = allocator.held_bytes(block, bytes);
  bytes_ += held;
  heap_->used_bytes_ += held;
  return block;
}

char* Collection::reallocate(char* block, size_t old_bytes, size_t bytes) {
  LargeAllocator& allocator = heap_->allocator_;
  if (block == nullptr) return allocate(bytes);
  bytes > old_bytes ? heap_->before_growth(bytes - old_bytes)
                    : lazy_free_debt.note_freed(old_bytes - bytes);
  const size_t old_held = allocator.held_bytes(block, old_bytes);
  block = allocator.reallocate(block, old_bytes, bytes);
  if (block == nullptr) out_of_memory();
  const size_t held = allocator.held_bytes(block, bytes);
  bytes_ += held - old_held;
  heap_->used_bytes_ += held - old_held;
  return block;
}

char* Collection::grow_with_zeros(char* block, size_t old_bytes, size_t bytes) {
  ASSERT_OP(bytes, >, old_bytes);
  LargeAllocator& allocator = heap_->allocator_;
  heap_->before_growth(bytes - old_bytes);
  const size_t old_held = block == nullptr ? 0 : allocator.held_bytes(block, old_bytes);
  char* const grown =
      block == nullptr ? allocator.allocate(bytes) : allocator.reallocate(block, old_bytes, bytes);
  if (grown == nullptr) return nullptr;
  const size_t zeros_begin = allocator.zero_behind(old_bytes, bytes);
  if (zeros_begin > old_bytes)
    memset(grown + old_bytes, 0, std::min(zeros_begin, bytes) - old_bytes);
  const size_t held = allocator.held_bytes(grown, bytes);
  bytes_ += held - old_held;
  heap_->used_bytes_ += held - old_held;
  return grown;
}

void Collection::release(char* block, size_t bytes) {
  if (block == nullptr) return;
  const size_t held = heap_->allocator_.held_bytes(block, bytes);
  bytes_ -= held;
  heap_->used_bytes_ -= held;
  heap_->release(block, bytes);
}

}  // namespace cobnut
