#include "types/bloom/large_filter.h"

#include <cstdint>
#include <cstring>
#include <utility>

namespace cobnut::bloom {

Filter filter_of(const Entry& entry) {
  const auto* const large = static_cast<const LargeFilter*>(entry.collection());
  return Filter(large == nullptr ? entry.stored() : large->blob());
}

LargeFilter::LargeFilter(CollectionHeap& heap, Bytes blob)
    : BlockCollection(heap, sizeof(LargeFilter)),
      blob_(allocate(blob.size())),
      blob_bytes_(blob.size()) {
  memcpy(blob_, blob.data(), blob.size());
}

// The limit is that of a blob, so that every release can load the filter.
char* LargeFilter::grow(size_t bytes) {
  char* const grown = bytes > UINT32_MAX ? nullptr : grow_with_zeros(blob_, blob_bytes_, bytes);
  if (grown == nullptr) return nullptr;
  blob_ = grown;
  blob_bytes_ = bytes;
  return blob_;
}

void LargeFilter::before_add(Hashes item) const {
  if (!is_observed()) return;
  Filter(blob()).each_byte_to_change(item, [this](Bytes byte) { tell_of_write(byte); });
}

void LargeFilter::before_overwrite(Bytes bits) const {
  if (is_observed()) tell_of_write(bits);
}

bool LargeFilter::free_some(size_t) {
  release(std::exchange(blob_, nullptr), std::exchange(blob_bytes_, 0));
  return false;
}

Collection* LargeFilter::copy(CollectionHeap& to) const { return new LargeFilter(to, blob()); }

}  // namespace cobnut::bloom
