// The arguments of a request that does not run in its turn: copies, since views into the input end
// with the turn (I18). Big arguments that have a block of their own are taken over instead.
#pragma once

#include <memory>
#include <vector>

#include "resp/args.h"

namespace cobnut {

class OwnedArgs {
 public:
  explicit OwnedArgs(Args args);
  OwnedArgs(const OwnedArgs&) = delete;
  OwnedArgs& operator=(const OwnedArgs&) = delete;

  Args args() const { return args_; }
  size_t bytes() const { return bytes_total_; }

 private:
  std::unique_ptr<char[]> block_;  // the views, and then the bytes
  size_t bytes_total_ = 0;
  std::vector<BigArg> big_args_;
  std::vector<Position> positions_;
  Args args_;
};

}  // namespace cobnut
