// The arguments of one request, as a command gets them: views into the turn's arena or into a copy,
// and the positions of the keys among them. args[0] is the name of the command, and args[1] that of
// the subcommand, if it is one. Passed by value.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "resp/big_arg.h"

namespace cobnut {

class Args {
 public:
  Args() = default;
  Args(std::span<const Bytes> argv) : argv_(argv) {}

  size_t size() const { return argv_.size(); }
  Bytes operator[](size_t i) const { return argv_[i]; }
  std::span<const Bytes> argv() const { return argv_; }

  // The i-th key, by the row of the command, with its position. Only commands of Route::kKeys have
  // keys here.
  Key key(size_t i = 0) const { return Key(argv_[key_first_ + i * key_step_], positions_[i]); }
  size_t key_count() const { return key_count_; }
  size_t key_index() const { return key_first_; }  // where the first key stands
  // For the executor: the keys are the arguments first, first + step, ...
  void set_keys(const Position* positions, size_t count, size_t first, size_t step) {
    positions_ = positions;
    key_count_ = count;
    key_first_ = first;
    key_step_ = step;
  }
  // The block of `arg`, if it has one of its own that the command may keep; else nullptr.
  BigArg* big_arg(Bytes arg) const { return big_args_ == nullptr ? nullptr : find_big_arg(arg); }
  void set_big_args(std::vector<BigArg>* argv) { big_args_ = argv; }
  // The same request with `argv`, which are copies of its own. The caller keeps `argv` and
  // `positions`, which is filled here, as long as the result.
  Args moved_to(std::span<const Bytes> argv, std::vector<Position>& positions) const {
    Args copy = *this;
    copy.argv_ = argv;
    copy.big_args_ = nullptr;
    positions.assign(positions_, positions_ + key_count_);
    copy.positions_ = positions.data();
    return copy;
  }

 private:
  BigArg* find_big_arg(Bytes arg) const {
    if (arg.size() < BigArg::kLeastBytes) return nullptr;
    for (BigArg& big_arg : *big_args_) {
      if (big_arg.bytes().data() == arg.data() && !big_arg.is_taken()) return &big_arg;
    }
    return nullptr;
  }

  std::span<const Bytes> argv_;
  const Position* positions_ = nullptr;
  size_t key_count_ = 0;
  size_t key_first_ = 0;
  size_t key_step_ = 1;
  std::vector<BigArg>* big_args_ = nullptr;
};

}  // namespace cobnut
