#include "memory/spare_mappings.h"

#include <sys/mman.h>

#include <algorithm>
#include <utility>

namespace cobnut {

bool SpareMappings::keep(Mapping mapping) {
  const MutexLock lock(mutex_);
  if (!keeps_ || mapping.bytes > kMappingMax || bytes_ + mapping.bytes > kBytesMax) return false;
  mappings_.push_back(mapping);
  bytes_ += mapping.bytes;
  return true;
}

SpareMappings::Mapping SpareMappings::take(size_t bytes) {
  const auto distance = [bytes](const Mapping& mapping) {
    return std::max(mapping.bytes, bytes) - std::min(mapping.bytes, bytes);
  };
  const MutexLock lock(mutex_);
  keeps_ = was_asked_ = true;
  if (mappings_.empty()) return {};
  return remove(std::ranges::min_element(mappings_, {}, distance));
}

void SpareMappings::shrink_to(size_t bytes) {
  for (;;) {
    MutexLock lock(mutex_);
    if (bytes_ <= bytes) return;
    const Mapping oldest = remove(mappings_.begin());
    lock.unlock();
    unmap(oldest.data, oldest.bytes);
  }
}

void SpareMappings::decay() {
  MutexLock lock(mutex_);
  keeps_ = std::exchange(was_asked_, false);
  if (keeps_) return;
  lock.unlock();
  shrink_to(0);
}

size_t SpareMappings::bytes() const {
  const MutexLock lock(mutex_);
  return bytes_;
}

SpareMappings::Mapping SpareMappings::remove(std::vector<Mapping>::iterator at) {
  const Mapping mapping = *at;
  mappings_.erase(at);
  bytes_ -= mapping.bytes;
  return mapping;
}

void unmap(char* data, size_t bytes) {
  // Fails when it would need one memory map more than the process may have.
  if (munmap(data, bytes) != 0) madvise(data, bytes, MADV_DONTNEED);
}

}  // namespace cobnut
