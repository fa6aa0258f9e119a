#include "memory/loan.h"

#include <doctest/doctest.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "memory/discarded.h"

namespace cobnut {
namespace {

constexpr size_t kLentBytes = Loan::kLeastBytes;

class CountedBlocks final : public LargeAllocator {
 public:
  char* allocate(size_t bytes) override {
    living++;
    return static_cast<char*>(malloc(bytes));
  }
  char* reallocate(char* /*block*/, size_t /*old_bytes*/, size_t /*bytes*/) override {
    return nullptr;
  }
  void release(char* block, size_t /*bytes*/) override {
    living--;
    free(block);
  }
  size_t held_bytes(const char* /*block*/, size_t bytes) const override { return bytes; }

  void give_up(char* block) {
    if (!leave_to_borrowers(block, kLentBytes, *this)) release(block, kLentBytes);
  }

  std::atomic<int> living{0};
};

}  // namespace

TEST_CASE("loan: a block is lent until its last loan ends, and then is its owner's alone") {
  CountedBlocks blocks;
  char* const block = blocks.allocate(kLentBytes);
  CHECK(!is_lent(block, kLentBytes));
  Loan first(block, kLentBytes), second(block, kLentBytes);
  first = Loan();
  CHECK(is_lent(block, kLentBytes));
  first = std::move(second);
  CHECK(is_lent(block, kLentBytes));
  first = Loan();
  CHECK(!is_lent(block, kLentBytes));
  CHECK(!leave_to_borrowers(block, kLentBytes, blocks));
  CHECK(blocks.living == 1);
  blocks.release(block, kLentBytes);
}

TEST_CASE("loan: the last one frees a block that its owner has given up, and no other") {
  constexpr int kBlocks = 500;  // more than the table has parts
  CountedBlocks blocks;
  std::vector<char*> all;
  std::vector<Loan> loans;
  for (int i = 0; i < kBlocks; i++) {
    all.push_back(blocks.allocate(kLentBytes));
    for (int times = i % 2 * 2; times > 0; times--) loans.emplace_back(all.back(), kLentBytes);
  }
  for (size_t i = 0; i < all.size(); i++) CHECK(is_lent(all[i], kLentBytes) == (i % 2 == 1));
  for (char* const block : all) blocks.give_up(block);
  for (; !loans.empty(); loans.pop_back())
    CHECK(blocks.living == static_cast<int>(loans.size() + 1) / 2);
  CHECK(blocks.living == 0);
}

TEST_CASE("loan: the thread that ends the last one frees a long block in slices") {
  constexpr size_t kBytes = 20 << 20;
  LargeAllocator& allocator = large_allocator(AllocatorKind::kPooled);
  char* const block = allocator.allocate(kBytes);
  Loan loan(block, kBytes);
  REQUIRE(leave_to_borrowers(block, kBytes, allocator));
  std::thread([&] {
    loan = Loan();
    CHECK(discarded_blocks().held_bytes() == kBytes);
  }).join();
}

TEST_CASE("loan: readers on other threads see a snapshot of a block that its owner changes") {
  CountedBlocks blocks;
  std::mutex shard;
  char* block = blocks.allocate(kLentBytes);
  memset(block, 0, kLentBytes);
  std::atomic<int> torn{0};
  const auto read_and_write = [&] {
    for (int i = 0; i < 1000; i++) {
      std::unique_lock held(shard);
      if (i % 3 == 0 || is_lent(block, kLentBytes))
        blocks.give_up(std::exchange(block, blocks.allocate(kLentBytes)));
      const auto fill = static_cast<char>(i);
      const char* const read = static_cast<char*>(memset(block, fill, kLentBytes));
      const Loan loan(read, kLentBytes);
      held.unlock();
      torn += read[0] != fill || memcmp(read, read + 1, kLentBytes - 1) != 0;
    }
  };
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) thread = std::thread(read_and_write);
  for (std::thread& thread : threads) thread.join();
  blocks.give_up(block);
  CHECK(torn == 0);
  CHECK(blocks.living == 0);
}

}  // namespace cobnut
