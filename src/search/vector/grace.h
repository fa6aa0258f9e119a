// A queue of things that must wait until all who might still see them have ended.
//
// A reader holds a pin. An item is ready when all pins are gone that were given out before the
// seal() that followed it. The owner's mutex guards the queue; a pin may end on any thread.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

namespace cobnut::search::ann {

template <typename Item>
class GraceQueue {
 public:
  std::shared_ptr<const void> pin() const { return open_.pin; }

  void push(Item item) {
    items_.push_back(std::move(item));
    open_.items++;
  }
  void seal() {
    if (open_.items > 0) sealed_.push_back(std::exchange(open_, {}));
  }

  size_t size() const { return items_.size(); }
  bool has_ready() const {
    return ready_ > 0 || (!sealed_.empty() && sealed_.front().pin.use_count() == 1);
  }
  Item pop() {  // REQUIRES: has_ready()
    if (ready_ == 0) {
      ready_ = sealed_.front().items;
      sealed_.pop_front();  // dropping the last pin orders this thread after the readers
    }
    ready_--;
    Item item = std::move(items_.front());
    items_.pop_front();
    return item;
  }

 private:
  struct Epoch {
    std::shared_ptr<const void> pin = std::make_shared<char>();
    size_t items = 0;
  };

  std::deque<Item> items_;
  size_t ready_ = 0;
  std::deque<Epoch> sealed_;
  Epoch open_;
};

}  // namespace cobnut::search::ann
