// A big argument of a request, which was received into a block of its own (clients/session.h). The
// command may keep the block instead of copying the argument. The request then borrows it, since
// MONITOR, SLOWLOG and the log read the argument after the command, when the value may be gone.
// Owner: the thread that runs the request.
#pragma once

#include <cstddef>
#include <utility>

#include "base/bytes.h"
#include "memory/discarded.h"
#include "memory/loan.h"

namespace cobnut {

class BigArg {
 public:
  // Bytes. To copy a shorter argument takes no longer than the further reads that it would need.
  static constexpr size_t kLeastBytes = 128 * 1024;

  // A block of large_allocator(AllocatorKind::kPooled), all of which is the argument.
  BigArg(char* block, size_t bytes) : bytes_(block, bytes) {}
  BigArg(BigArg&& other) noexcept
      : bytes_(other.bytes_),
        loan_(std::move(other.loan_)),
        is_taken_(std::exchange(other.is_taken_, true)) {}
  BigArg(const BigArg&) = delete;
  BigArg& operator=(const BigArg&) = delete;
  ~BigArg() {
    if (!is_taken_) discarded_blocks().add(const_cast<char*>(bytes_.data()), bytes_.size());
  }

  Bytes bytes() const { return bytes_; }
  // The caller owns the block from now on, by the rules of memory/loan.h.
  void take() {
    loan_ = Loan(bytes_.data(), bytes_.size());
    is_taken_ = true;
  }
  bool is_taken() const { return is_taken_; }

 private:
  Bytes bytes_;
  Loan loan_;
  bool is_taken_ = false;
};

}  // namespace cobnut
