#include "search/expression/value_pool.h"

#include <algorithm>

namespace cobnut::search {

Value ValuePool::copy(Value value, Budget& budget) {
  if (!budget.step(value.cost())) return Value::null();
  if (value.is_list()) {
    const std::span<Value> list = make_list(value.list().size(), budget);
    for (size_t i = 0; i < list.size(); ++i) list[i] = copy(value.list()[i], budget);
    return Value(list);
  }
  if (!value.is_string()) return value;
  const Bytes text = value.string();
  if (text.empty()) return Value("");
  char* const to = allocate(text.size(), budget);
  return to == nullptr ? Value::null() : Value(Bytes(to, text.copy(to, text.size())));
}

std::span<Value> ValuePool::make_list(size_t size, Budget& budget) {
  auto* const list = reinterpret_cast<Value*>(allocate(size * sizeof(Value), budget));
  if (list == nullptr) return {};
  for (size_t i = 0; i < size; ++i) {
    if (!budget.step()) return {};
    new (list + i) Value();
  }
  return {list, size};
}

void ValuePool::clear(Budget& budget) {
  budget.give_back(std::exchange(bytes_, 0));
  blocks_.clear();
  free_ = {};
}

char* ValuePool::allocate(size_t size, Budget& budget) {
  constexpr size_t kBlockBytesMin = 512, kBlockBytesMax = 64 << 10;
  size = (size + alignof(Value) - 1) & ~(alignof(Value) - 1);
  if (size > free_.size()) {
    const size_t usual = std::clamp(bytes_, kBlockBytesMin, kBlockBytesMax);
    const size_t block_bytes = size > usual / 4 ? size : usual;
    if (!budget.take(block_bytes)) return nullptr;
    bytes_ += block_bytes;
    blocks_.push_back(std::make_unique_for_overwrite<char[]>(block_bytes));
    if (block_bytes == size) return blocks_.back().get();
    free_ = {blocks_.back().get(), block_bytes};
  }
  return std::exchange(free_, free_.subspan(size)).data();
}

}  // namespace cobnut::search
