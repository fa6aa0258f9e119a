// A loan keeps a long block alive and unchanged while somebody else than its owner reads it. A
// reply borrows the block of a value until the socket has taken it, and a request borrows the block
// that it has given to a value. These rules hold:
//
//   1. Only the owner of a block lends it. For a value that is a thread that holds or shares the
//      shard. So a holder that sees no loan may rely on that for as long as it makes none.
//   2. The owner does not write to a block that is lent, and does not move it. It copies the bytes
//      into a new block first.
//   3. The owner frees a block only if leave_to_borrowers() refuses it. Otherwise the last loan
//      frees the block.
//   4. A loan may end on any thread, and needs no shard.
//   5. The borrower counts and limits the memory. The owner counts a block only while it has it.
//
// Loans are kept by the address of the block, in one table for the process. So a block needs no
// header, and stays lent when it gets another owner, as by RENAME. Cost: a loan takes a mutex
// twice, and about 64 bytes for each block. The owner's questions take the mutex only while loans
// exist in the same part of the table.
#pragma once

#include <cstddef>
#include <utility>

#include "memory/large.h"

namespace cobnut {

class Loan {
 public:
  // Bytes. A shorter block is never lent, so its owner pays nothing for loans.
  static constexpr size_t kLeastBytes = 16 * 1024;

  Loan() = default;
  // `bytes`: as allocated. REQUIRES: at least kLeastBytes, and the caller owns the block.
  Loan(const char* block, size_t bytes);
  Loan(Loan&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  Loan& operator=(Loan other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }
  ~Loan() {
    if (block_ != nullptr) end();
  }

 private:
  void end();

  const char* block_ = nullptr;
};

// For the owner of a block of `bytes`. After false, every borrower has finished reading.
bool is_lent(const char* block, size_t bytes);
// The owner gives the block up. False: it is not lent, so the owner frees it. REQUIRES: `allocator`
// has made the block, and outlives the loans.
bool leave_to_borrowers(char* block, size_t bytes, LargeAllocator& allocator);

}  // namespace cobnut
