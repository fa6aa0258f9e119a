// A member whose type the owner's header only declares (a "fast pimpl"). It behaves like a
// std::unique_ptr, but the object lies inside its owner. So its address is known without a load.
#pragma once

#include <cstddef>
#include <new>
#include <utility>

namespace cobnut {

// Each function REQUIRES that T is complete.
template <typename T, size_t kBytes>
class InPlace {
 public:
  template <typename... Args>
  explicit InPlace(Args&&... args) {
    static_assert(sizeof(T) <= kBytes && alignof(T) <= alignof(InPlace), "raise kBytes");
    new (bytes_) T(std::forward<Args>(args)...);
  }
  ~InPlace() { (*this)->~T(); }
  InPlace(const InPlace&) = delete;
  InPlace& operator=(const InPlace&) = delete;

  T* operator->() const { return reinterpret_cast<T*>(bytes_); }
  T& operator*() const { return *operator->(); }

 private:
  alignas(64) mutable std::byte bytes_[kBytes];
};

}  // namespace cobnut
