#include "keyspace/values/collection.h"

#include <cstdlib>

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

}  // namespace

CollectionHeap::~CollectionHeap() {
  while (free_step()) {
  }
  ASSERT_EQ(used_bytes_, size_t{0});
}

void CollectionHeap::discard(Collection* collection) {
  if (collection->elements() > kFreedAtOnceMost || collection->is_observed()) {
    lazy_free_stats_.waiting.add(1);
    waiting_bytes_ += collection->bytes();
    if (!collection->is_observed()) return discarded_.push_back(collection);
    Observation& observation = observed_.at(collection);
    observation.is_discarded = true;
    return observation.observer->on_discard();
  }
  while (collection->free_some(kFreedPerStep)) {
  }
  delete collection;
}

bool CollectionHeap::free_step() {
  if (!discarded_blocks_.empty()) {
    discarded_blocks_.step();
  } else if (!discarded_.empty()) {
    Collection* const collection = discarded_.back();
    waiting_bytes_ -= collection->bytes();
    if (collection->free_some(kFreedPerStep)) {
      waiting_bytes_ += collection->bytes();
    } else {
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
  if (heap_->observed_.at(this).is_discarded) heap_->discarded_.push_back(this);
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
  const size_t old_held = allocator.held_bytes(block, old_bytes);
  block = allocator.reallocate(block, old_bytes, bytes);
  if (block == nullptr) out_of_memory();
  const size_t held = allocator.held_bytes(block, bytes);
  bytes_ += held - old_held;
  heap_->used_bytes_ += held - old_held;
  return block;
}

void Collection::release(char* block, size_t bytes) {
  if (block == nullptr) return;
  const size_t held = heap_->allocator_.held_bytes(block, bytes);
  bytes_ -= held;
  heap_->used_bytes_ -= held;
  heap_->discard(block, bytes);
}

}  // namespace cobnut
