// Memory that counts in a budget until the end of a scope. Owner: the budget's thread.
#pragma once

#include <cstddef>

#include "search/budget.h"

namespace cobnut::search {

class Reservation {
 public:
  explicit Reservation(Budget& budget) : budget_(budget) {}
  Reservation(const Reservation&) = delete;
  ~Reservation() { budget_.give_back(bytes_); }

  bool take(size_t bytes) {
    bytes_ += bytes;
    return budget_.take(bytes);
  }

 private:
  Budget& budget_;
  size_t bytes_ = 0;
};

}  // namespace cobnut::search
