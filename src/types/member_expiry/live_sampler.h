// Draws elements at random from a collection that may have expired members. Each live member has
// the same probability. A draw first tries random members. If nearly all have expired, it lists the
// live ones once, in O(n), and keeps the list for later draws.
// Owner: the thread that holds the shard; void after a change of the collection.
#pragma once

#include <optional>
#include <vector>

#include "base/random.h"

namespace cobnut {

// View: try_random() returns an Element, or nothing where all or nearly all have expired;
// for_each(visit) visits those that are not.
template <typename View, typename Element>
class LiveSampler {
 public:
  explicit LiveSampler(const View& view) : view_(view) {}  // which outlives this

  std::optional<Element> next() {  // nothing: all have expired
    if (living_.empty()) {
      if (std::optional<Element> element = view_.try_random()) return element;
      view_.for_each([this](const Element& each) { living_.push_back(each); });
      if (living_.empty()) return std::nullopt;
    }
    return living_[fast_random() % living_.size()];
  }

 private:
  const View& view_;
  std::vector<Element> living_;  // empty until it is needed
};

}  // namespace cobnut
