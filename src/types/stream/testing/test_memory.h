// An empty collection that only provides accounted memory, for tests of a stream's parts.
#pragma once

#include "types/stream/accounted.h"

namespace cobnut {

class TestMemory final : public AccountedCollection {
 public:
  explicit TestMemory(CollectionHeap& heap) : AccountedCollection(heap, sizeof(TestMemory)) {}
  size_t elements() const override { return 0; }
  bool free_some(size_t) override { return false; }
  Collection* copy(CollectionHeap&) const override { return nullptr; }

 private:
  void rewind_repacking() override {}
  Repacked repack_next(bool) override { return Repacked::kAll; }
};

}  // namespace cobnut
