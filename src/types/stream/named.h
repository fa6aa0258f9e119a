// Helpers for objects that are allocated in one block with their name: the groups, consumers and
// producers of a stream.
#pragma once

#include <cstring>
#include <new>

#include "base/bytes.h"
#include "types/stream/accounted.h"

namespace cobnut {

// Allocates a T, and copies `name` directly after it.
template <typename T>
T* make_named(AccountedCollection& memory, Bytes name) {
  char* block = memory.allocate(sizeof(T) + name.size());
  T* made = new (block) T();
  if (!name.empty()) memcpy(block + sizeof(T), name.data(), name.size());
  return made;
}
template <typename T>
void free_named(AccountedCollection& memory, T* named) {
  const size_t bytes = sizeof(T) + named->name().size();
  named->~T();
  memory.release(reinterpret_cast<char*>(named), bytes);
}

// An OrderedTree ordering that compares objects by the bytes of their names.
template <typename Named>
struct NameOrder {
  static Named* key(Named* record) { return record; }
  static Bytes probe(Named* key) { return key->name(); }
};

// Returns the object with this name in a tree that has a NameOrder, or nullptr.
auto* object_named(const auto& tree, Bytes name) {
  const auto* const found = tree.find(name);
  return found != nullptr ? *found : nullptr;
}

}  // namespace cobnut
