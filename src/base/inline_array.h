// An array whose size is chosen at run time. Up to kInline elements lie in the object itself, so
// the first ones share a cache line with the pointer that leads to them. More come from the heap.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/assert.h"

namespace cobnut {

template <typename T, size_t kInline>
class InlineArray {
 public:
  explicit InlineArray(size_t size = 0) { allocate(size); }  // value-initialized
  ~InlineArray() { release(); }
  InlineArray(const InlineArray&) = delete;
  InlineArray& operator=(const InlineArray&) = delete;

  void assign(size_t size, T value) {
    release();
    allocate(size);
    std::fill_n(data_, size, value);
  }

  size_t size() const { return size_; }
  T& operator[](size_t index) { return data_[index]; }
  const T& operator[](size_t index) const { return data_[index]; }
  T* begin() { return data_; }
  T* end() { return data_ + size_; }
  const T* begin() const { return data_; }
  const T* end() const { return data_ + size_; }

 private:
  void allocate(size_t size) {
    ASSERT(size <= PTRDIFF_MAX / sizeof(T));
    data_ = size <= kInline ? inline_ : new T[size]();
    size_ = size;
  }
  void release() {
    if (size_ > kInline) delete[] data_;
  }

  T* data_ = nullptr;
  T inline_[kInline] = {};
  size_t size_ = 0;
};

}  // namespace cobnut
