// A long word of a request, which was received into a block of its own (clients/session.h). The
// command may keep the block instead of copying the word. The request then borrows it, since
// MONITOR, SLOWLOG and the log read the word after the command, when the value may be gone.
// Owner: the thread that runs the request.
#pragma once

#include <cstddef>
#include <utility>

#include "base/bytes.h"
#include "memory/discarded.h"
#include "memory/loan.h"

namespace cobnut {

class LongWord {
 public:
  // Bytes. To copy a shorter word takes no longer than the further reads that it would need.
  static constexpr size_t kLeastBytes = 128 * 1024;

  // A block of large_allocator(AllocatorKind::kPooled), all of which is the word.
  LongWord(char* block, size_t bytes) : word_(block, bytes) {}
  LongWord(LongWord&& other) noexcept
      : word_(other.word_),
        loan_(std::move(other.loan_)),
        is_taken_(std::exchange(other.is_taken_, true)) {}
  LongWord(const LongWord&) = delete;
  LongWord& operator=(const LongWord&) = delete;
  ~LongWord() {
    if (!is_taken_) discarded_blocks().add(const_cast<char*>(word_.data()), word_.size());
  }

  Bytes bytes() const { return word_; }
  // The caller owns the block from now on, by the rules of memory/loan.h.
  void take() {
    loan_ = Loan(word_.data(), word_.size());
    is_taken_ = true;
  }
  bool is_taken() const { return is_taken_; }

 private:
  Bytes word_;
  Loan loan_;
  bool is_taken_ = false;
};

}  // namespace cobnut
