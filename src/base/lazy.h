// An object that takes memory only from its first change on. Until then it reads as a default T.
#pragma once

#include <atomic>

namespace cobnut {

template <typename T>
class Lazy {
 public:
  Lazy() = default;
  ~Lazy() {
    if (exists()) delete &read();
  }
  Lazy(const Lazy&) = delete;
  Lazy& operator=(const Lazy&) = delete;

  // Any thread.
  const T& read() const { return *object_.load(std::memory_order_acquire); }
  bool exists() const { return &read() != &kDefault; }
  // Only the owner.
  T& write() {
    if (!exists()) [[unlikely]]
      object_.store(new T(), std::memory_order_release);
    return const_cast<T&>(read());
  }

 private:
  static inline const T kDefault{};

  std::atomic<const T*> object_{&kDefault};
};

}  // namespace cobnut
