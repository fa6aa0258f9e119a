#include "memory/loan.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <unordered_map>

#include "base/assert.h"
#include "base/mutex.h"
#include "memory/discarded.h"

namespace cobnut {
namespace {

struct LentBlock {
  size_t loans = 0;
  size_t bytes = 0;
  LargeAllocator* allocator = nullptr;  // set when the owner has given the block up
};

// The table has many parts, so that threads seldom want the same mutex or cache line.
struct alignas(64) LoanTablePart {
  Mutex mutex;
  std::unordered_map<const char*, LentBlock> blocks GUARDED_BY(mutex);
  std::atomic<bool> has_loans{false};  // written with the mutex held
};

LoanTablePart& loans_of(const char* block) {
  constexpr int kPartBits = 6;
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  // Never destroyed: loans may still end at exit.
  static auto& parts = *new std::array<LoanTablePart, size_t{1} << kPartBits>;
  return parts[reinterpret_cast<uintptr_t>(block) * kGoldenRatio >> (64 - kPartBits)];
}

bool may_be_lent(const char* block, size_t bytes) {
  return bytes >= Loan::kLeastBytes && loans_of(block).has_loans.load(std::memory_order_acquire);
}

}  // namespace

Loan::Loan(const char* block, size_t bytes) : block_(block) {
  ASSERT_OP(bytes, >=, kLeastBytes);
  LoanTablePart& part = loans_of(block);
  const MutexLock lock(part.mutex);
  LentBlock& lent = part.blocks[block];
  ASSERT(lent.allocator == nullptr && (lent.loans == 0 || lent.bytes == bytes));
  lent.loans++;
  lent.bytes = bytes;
  part.has_loans.store(true, std::memory_order_relaxed);
}

void Loan::end() {
  LoanTablePart& part = loans_of(block_);
  MutexLock lock(part.mutex);
  const auto found = part.blocks.find(block_);
  ASSERT(found != part.blocks.end());
  if (--found->second.loans > 0) return;
  const LentBlock lent = found->second;
  part.blocks.erase(found);
  part.has_loans.store(!part.blocks.empty(), std::memory_order_release);
  lock.unlock();
  char* const block = const_cast<char*>(block_);
  if (lent.allocator == &large_allocator(AllocatorKind::kPooled)) {
    discarded_blocks().add(block, lent.bytes);
  } else if (lent.allocator != nullptr) {
    lent.allocator->release(block, lent.bytes);
  }
}

[[gnu::noinline]] bool is_lent(const char* block, size_t bytes) {
  if (!may_be_lent(block, bytes)) return false;
  LoanTablePart& part = loans_of(block);
  const MutexLock lock(part.mutex);
  return part.blocks.contains(block);
}

bool leave_to_borrowers(char* block, size_t bytes, LargeAllocator& allocator) {
  if (!may_be_lent(block, bytes)) return false;
  LoanTablePart& part = loans_of(block);
  const MutexLock lock(part.mutex);
  const auto found = part.blocks.find(block);
  if (found == part.blocks.end()) return false;
  ASSERT(found->second.allocator == nullptr && found->second.bytes == bytes);
  found->second.allocator = &allocator;
  return true;
}

}  // namespace cobnut
