// A set of objects that have handles of a loop. The loop uses a closed handle until the end of its
// turn, so a retired object is destroyed one turn later. Owner: the loop's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

namespace cobnut {

template <typename T>
class Owned {
 public:
  template <typename... Arguments>
  T& add(Arguments&&... arguments) {
    auto made = std::make_unique<T>(std::forward<Arguments>(arguments)...);
    T* const object = made.get();
    live_.emplace(object, std::move(made));
    return *object;
  }
  // REQUIRES: all handles of the object are closing.
  void retire(T& object) { retired_.push_back(std::move(live_.extract(&object).mapped())); }
  void end_turn() { retired_earlier_ = std::exchange(retired_, {}); }  // once in each after_poll()

  // `visit` may retire the object that it gets, and may add others.
  template <typename Visit>
  void each(Visit visit) const {
    std::vector<T*> objects;
    objects.reserve(live_.size());
    for (const auto& entry : live_) objects.push_back(entry.first);
    for (T* object : objects) visit(*object);
  }
  size_t size() const { return live_.size(); }
  bool empty() const { return live_.empty(); }

 private:
  std::unordered_map<T*, std::unique_ptr<T>> live_;
  std::vector<std::unique_ptr<T>> retired_, retired_earlier_;
};

}  // namespace cobnut
