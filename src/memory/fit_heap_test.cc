#include "memory/fit_heap.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <random>
#include <thread>

#include "memory/process_memory.h"

namespace cobnut {
namespace {

using Pages = FitHeap::Pages;

// Blocks that are each filled with one byte other than zero, which a page that was given back has.
class FilledBlocks {
 public:
  FilledBlocks(FitHeap& heap, unsigned seed) : heap_(heap), random_(seed) {}
  ~FilledBlocks() {
    while (count() > 0) remove_one();
  }

  size_t count() const { return blocks_.size(); }
  size_t held() const { return held_; }
  size_t below(size_t limit) { return random_() % limit; }
  size_t any_size(double doublings) {
    const double exponent = std::uniform_real_distribution<>(0, doublings)(random_);
    return static_cast<size_t>(FitHeap::kBlockBytesMin * std::exp2(exponent));
  }

  void add(size_t bytes) { blocks_.push_back(fill(heap_.allocate(bytes), bytes)); }
  void remove_one() {
    std::swap(blocks_[below(count())], blocks_.back());
    heap_.release(retire(blocks_.back()));
    blocks_.pop_back();
  }
  void resize_one(size_t bytes) {
    Filled& block = blocks_[below(count())];
    const bool resized = heap_.resize(retire(block), bytes);
    CHECK((resized || bytes > block.bytes));
    block = fill(block.data, resized ? bytes : block.bytes);
  }
  size_t defragment() {
    size_t moved = 0;
    std::ranges::shuffle(blocks_, random_);
    for (Filled& block : blocks_) {
      if (!heap_.should_move(block.data)) continue;
      const Filled copy = fill(heap_.allocate(block.bytes), block.bytes);
      heap_.release(retire(block));
      block = copy;
      moved++;
    }
    return moved;
  }
  void random_step(bool grows) {
    const size_t bytes = any_size(below(100) == 0 ? 10 : 3);
    if (count() == 0 || below(10) < (grows ? 6u : 2u)) return add(bytes);
    if (below(50) == 0) heap_.purge(grows ? Pages::kAllDirty : Pages::kDirtySinceLastCall);
    below(3) == 0 ? resize_one(bytes) : remove_one();
  }

 private:
  struct Filled {
    char* data;
    size_t bytes;
    char byte;
  };
  Filled fill(char* data, size_t bytes) {
    CHECK((reinterpret_cast<uintptr_t>(data) % 16 == 0 && &FitHeap::of(data) == &heap_));
    held_ += FitHeap::held_bytes(bytes);
    memset(data, static_cast<int>(1 + below(255)), bytes);
    return {data, bytes, data[0]};
  }
  char* retire(const Filled& block) {
    CHECK((*block.data == block.byte && memcmp(block.data, block.data + 1, block.bytes - 1) == 0));
    held_ -= FitHeap::held_bytes(block.bytes);
    return block.data;
  }

  FitHeap& heap_;
  std::mt19937 random_;
  std::vector<Filled> blocks_;
  size_t held_ = 0;
};

size_t gap_percent(const FitHeap& heap) {
  const FitHeap::Usage usage = heap.usage();
  return (usage.active - usage.allocated) * 100 / usage.allocated;
}

void check_all_goes_back(FitHeap& heap) {
  heap.purge(Pages::kAllDirty);
  const FitHeap::Usage usage = heap.usage();
  CHECK((usage.allocated == 0 && usage.active == 0 && usage.dirty == 0 && usage.mapped == 0));
}

TEST_CASE("fit heap: blocks keep their bytes through random changes, and all is counted") {
  FitHeap heap;
  {
    FilledBlocks blocks(heap, 1);
    for (int step = 0; step < 40'000; step++) {
      blocks.random_step(step / 10'000 % 2 == 0);
      const FitHeap::Usage usage = heap.usage();
      REQUIRE(usage.allocated == blocks.held());
      REQUIRE((usage.allocated <= usage.active && usage.active + usage.dirty <= usage.mapped));
    }
  }
  check_all_goes_back(heap);
}

TEST_CASE("fit heap: threads share it") {
  FitHeap heap;
  std::vector<std::jthread> threads;
  for (unsigned seed = 0; seed < 4; seed++) {
    threads.emplace_back([&heap, seed] {
      FilledBlocks blocks(heap, seed);
      for (int step = 0; step < 4000; step++) blocks.random_step(step / 500 % 2 == 0);
    });
  }
  threads.clear();
  check_all_goes_back(heap);
}

TEST_CASE("fit heap: a page stays dirty for one call, and a new use begins that time again") {
  constexpr size_t kBytes = 1 << 20;
  FitHeap heap;
  char* const block = heap.allocate(kBytes);
  REQUIRE(heap.allocate(kBytes) != nullptr);  // keeps the region
  memset(block, 'x', kBytes);
  heap.release(block);
  heap.purge(Pages::kDirtySinceLastCall);
  REQUIRE(heap.allocate(kBytes) == block);
  CHECK(heap.usage().dirty == 0);
  heap.release(block);
  heap.purge(Pages::kDirtySinceLastCall);
  CHECK(heap.usage().dirty == kBytes - system_page_bytes());
  CHECK(block[kBytes / 2] == 'x');
  heap.purge(Pages::kDirtySinceLastCall);
  CHECK(heap.usage().dirty == 0);
}

TEST_CASE("fit heap: a full cache has few gaps, and defragmentation mends those of deletes") {
  if (system_page_bytes() != 4096) return;  // larger pages leave more
  for (const double doublings : {0.0, 1.0, 4.0}) {
    CAPTURE(doublings);
    FitHeap heap;
    FilledBlocks blocks(heap, 2);
    for (int step = 0; step < 30'000; step++) {
      if (blocks.count() == 4000) blocks.remove_one();
      blocks.add(blocks.any_size(doublings));
    }
    CHECK(gap_percent(heap) < 6);
    while (blocks.count() > 1000) blocks.remove_one();
    CHECK(gap_percent(heap) > 15);
    int rounds = 0;
    while (blocks.defragment() > blocks.count() / 16) REQUIRE(++rounds < 100);
    CAPTURE(rounds);
    CHECK(gap_percent(heap) < 6);
  }
}

}  // namespace
}  // namespace cobnut
