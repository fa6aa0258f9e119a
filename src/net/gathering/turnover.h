// Tells whether most new connections are short, like those that PHP opens for each page.
// Owner: the first loop.
#pragma once

#include <cstddef>
#include <utility>

namespace cobnut {

class Turnover {
 public:
  static constexpr size_t kAcceptsMin = 50;  // in one tick

  void count_accept() { accepts_++; }
  // `clients` are connected now. After a failover many clients come at once, but they stay.
  void tick(size_t clients) {
    const size_t accepts = std::exchange(accepts_, 0);
    is_high_ = accepts >= kAcceptsMin && clients < clients_ + accepts / 2;
    clients_ = clients;
  }
  bool is_high() const { return is_high_; }

 private:
  size_t accepts_ = 0;  // since the last tick
  size_t clients_ = 0;  // at the last tick
  bool is_high_ = false;
};

}  // namespace cobnut
