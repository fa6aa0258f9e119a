// Draws elements at random from a collection that may have expired members. Each live member has
// the same probability. A draw first tries random members. If nearly all have expired, it lists the
// live ones once, in O(n), and keeps the list for later draws.
// Any change of the collection invalidates the sampler. Owner: the thread that holds the shard.
#pragma once

#include <optional>
#include <vector>

#include "base/random.h"

namespace cobnut {

// `View` needs two methods. try_random() returns an Element, or nullopt if all or nearly all
// members have expired. for_each(visit) visits the members that have not expired.
template <typename View, typename Element>
class LiveSampler {
 public:
  explicit LiveSampler(const View& view) : view_(view) {}  // `view` must outlive the sampler

  std::optional<Element> next() {  // returns nullopt if all members have expired
    if (living_.empty()) {
      if (std::optional<Element> element = view_.try_random()) return element;
      view_.for_each([this](const Element& each) { living_.push_back(each); });
      if (living_.empty()) return std::nullopt;
    }
    return living_[fast_random() % living_.size()];
  }

 private:
  const View& view_;
  std::vector<Element> living_;  // the live members; filled only after try_random() has failed
};

}  // namespace cobnut
