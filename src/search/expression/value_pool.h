// The memory of strings and lists. It comes in blocks that double up to 64 KiB, so a million values
// are freed in a moment. The blocks count in the Budget until clear(). Owner: one thread.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include "search/budget.h"
#include "search/expression/value.h"

namespace cobnut::search {

class ValuePool {
 public:
  Value copy(Value value, Budget& budget);  // with all that it views; null if the budget fails
  std::span<Value> make_list(size_t size, Budget& budget);  // empty if the budget fails
  void clear(Budget& budget);
  size_t bytes() const { return bytes_; }

 private:
  char* allocate(size_t size, Budget& budget);

  std::vector<std::unique_ptr<char[]>> blocks_;
  std::span<char> free_;
  size_t bytes_ = 0;
};

}  // namespace cobnut::search
