#include "compression/block_cache.h"

#include <array>
#include <atomic>
#include <list>
#include <unordered_map>

#include "base/mutex.h"

namespace cobnut::compression {
namespace {

using PlainCopy = std::shared_ptr<const char[]>;

std::atomic<size_t> block_cache_bytes{0}, block_cache_limit{kBlockCacheBytesMax};

// A part of the cache, with LRU eviction. All parts share one limit.
class alignas(64) CacheStripe {
 public:
  PlainCopy find(uint64_t serial) {
    const MutexLock lock(mutex_, MutexLock::Spinning());
    const auto found = by_serial_.find(serial);
    if (found == by_serial_.end()) return nullptr;
    items_.splice(items_.begin(), items_, found->second);
    items_.front().is_idle = false;
    return items_.front().copy;
  }

  void add(CompressedBlock block, const PlainCopy& copy) {
    constexpr size_t kBytesBesideCopy = 160;  // the two nodes, and the counts of the pointer
    const MutexLock lock(mutex_, MutexLock::Spinning());
    if (by_serial_.contains(block.serial())) return;  // another reader was faster
    items_.push_front({block.serial(), copy, block.plain_bytes() + kBytesBesideCopy});
    by_serial_[block.serial()] = items_.begin();
    block_cache_bytes += items_.front().bytes;
    while (items_.size() > 1 && block_cache_bytes.load() > block_cache_limit.load()) drop_oldest();
  }

  void free_idle() {
    const MutexLock lock(mutex_);
    while (!items_.empty() && items_.back().is_idle) drop_oldest();
    for (Item& item : items_) item.is_idle = true;
  }

 private:
  struct Item {
    uint64_t serial;
    PlainCopy copy;
    size_t bytes;
    bool is_idle = false;
  };

  void drop_oldest() NEEDS(mutex_) {
    block_cache_bytes -= items_.back().bytes;
    by_serial_.erase(items_.back().serial);
    items_.pop_back();
  }

  Mutex mutex_;
  std::list<Item> items_ GUARDED_BY(mutex_);  // the most recently used one first
  std::unordered_map<uint64_t, std::list<Item>::iterator> by_serial_ GUARDED_BY(mutex_);
};

constexpr int kCacheStripeBits = 4;
using CacheStripes = std::array<CacheStripe, 1 << kCacheStripeBits>;

// They are never destroyed, since a detached thread may end after main().
CacheStripes& cache_stripes() {
  static CacheStripes* const stripes = new CacheStripes;
  return *stripes;
}

// The serials of one queue have a regular stride if several queues grow in turn. So it mixes them.
CacheStripe& stripe_of(CompressedBlock block) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return cache_stripes()[block.serial() * kGoldenRatio >> (64 - kCacheStripeBits)];
}

}  // namespace

const char* BlockLease::open(CompressedBlock block) {
  const bool caches = opened_ < kCachedMax;
  if (caches) opened_++;
  CacheStripe& stripe = stripe_of(block);
  copy_ = stripe.find(block.serial());
  if (copy_ != nullptr) return copy_.get();
  char* const plain = new char[block.plain_bytes()];
  copy_.reset(plain);
  block.decompress(plain);
  if (caches) stripe.add(block, copy_);
  return plain;
}

void set_block_cache_limit(size_t bytes) { block_cache_limit.store(bytes); }
size_t bytes_of_block_cache() { return block_cache_bytes.load(); }

void free_idle_block_copies() {
  if (bytes_of_block_cache() == 0) return;
  for (CacheStripe& stripe : cache_stripes()) stripe.free_idle();
}

}  // namespace cobnut::compression
