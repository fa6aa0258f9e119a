// What one thread has found in a store of scripts or functions. Threads that call the same script
// then write to nothing in common: neither to the store's mutex nor to the script's count of
// references. Owner: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace cobnut {

template <typename Item>
class ThreadCache {
 public:
  using Pointer = std::shared_ptr<const Item>;
  static constexpr size_t kNamesMax = 64;             // then it begins anew
  static constexpr size_t kNameBytesMax = 32 * 1024;  // a longer name is not kept

  // Forgets all if the store has changed. `generation` grows with each change.
  void follow(uint64_t generation) {
    if (generation != generation_) found_.clear();
    generation_ = generation;
  }

  // `store` has generation() and find(name). nullptr: there is none of this name.
  // The store is asked for key_of(name), which is computed only if the name is not cached.
  template <typename Store, typename KeyOf = std::identity>
  Pointer find(Store& store, Bytes name, KeyOf key_of = {}) {
    follow(store.generation());
    if (const auto known = found_.find(name); known != found_.end()) return known->second;
    Pointer item = store.find(key_of(name));
    if (item == nullptr || name.size() > kNameBytesMax) return item;
    const auto holder = std::make_shared<const Pointer>(std::move(item));
    if (found_.size() == kNamesMax) found_.clear();
    return found_.emplace(name, Pointer(holder, holder->get())).first->second;
  }

 private:
  uint64_t generation_ = 0;
  std::map<std::string, Pointer, std::less<>> found_;
};

}  // namespace cobnut
