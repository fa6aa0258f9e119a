// Memory mappings that have lost their value, and wait for the next long argument. Each page of a
// new mapping costs a fault when it is first written to, and that takes longer than receiving it.
//
// Mappings are kept only while somebody asks for them, and at most kBytesMax of them. Any thread.
// The mutex is never held during a system call.
#pragma once

#include <cstddef>
#include <vector>

#include "base/mutex.h"

namespace cobnut {

class SpareMappings {
 public:
  static constexpr size_t kBytesMax = 32 << 20;
  // Bytes. A client that announces an argument holds the mapping, also if it never sends the rest.
  static constexpr size_t kMappingMax = 8 << 20;

  struct Mapping {
    char* data = nullptr;  // nullptr: none
    size_t bytes = 0;
  };

  SpareMappings() = default;
  SpareMappings(const SpareMappings&) = delete;
  SpareMappings& operator=(const SpareMappings&) = delete;
  ~SpareMappings() { shrink_to(0); }

  bool keep(Mapping mapping);  // false: it is still the caller's
  Mapping take(size_t bytes);  // the one whose size is nearest
  void shrink_to(size_t bytes);
  // Unmaps all and keeps no more, if nobody has called take() since the last call.
  void decay();
  size_t bytes() const;

 private:
  Mapping remove(std::vector<Mapping>::iterator at) NEEDS(mutex_);

  mutable Mutex mutex_;
  std::vector<Mapping> mappings_ GUARDED_BY(mutex_);  // the oldest first
  size_t bytes_ GUARDED_BY(mutex_) = 0;
  bool keeps_ GUARDED_BY(mutex_) = false;
  bool was_asked_ GUARDED_BY(mutex_) = false;  // since the last decay()
};

// Gives a mapping back to the system, or at least its pages.
void unmap(char* data, size_t bytes);

}  // namespace cobnut
