// Adapts a caller's std::string for building a listpack before it is stored in the keyspace.
#pragma once

#include <string>

namespace cobnut::listpack {

struct StringPack {  // satisfies the Storage concept of edit.h
  std::string& bytes;

  char* data() { return bytes.data(); }
  const char* data() const { return bytes.data(); }
  bool resize(size_t size) {
    bytes.resize(size);
    return true;
  }
};

}  // namespace cobnut::listpack
