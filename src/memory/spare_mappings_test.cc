#include "memory/spare_mappings.h"

#include <doctest/doctest.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstring>

#include "memory/discarded.h"
#include "memory/large.h"

namespace cobnut {
namespace {

constexpr size_t kSpareBytes = 4 << 20;

bool offer_mapping(SpareMappings& spare, size_t bytes) {
  void* const data = mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  REQUIRE(data != MAP_FAILED);
  const bool is_kept = spare.keep({static_cast<char*>(data), bytes});
  if (!is_kept) unmap(static_cast<char*>(data), bytes);
  return is_kept;
}

}  // namespace

TEST_CASE("spare mappings: they are kept only while somebody asks for them") {
  SpareMappings spare;
  CHECK(!offer_mapping(spare, kSpareBytes));
  CHECK(spare.take(kSpareBytes).data == nullptr);
  CHECK(offer_mapping(spare, kSpareBytes));
  spare.decay();
  CHECK(spare.bytes() == kSpareBytes);
  spare.decay();
  CHECK(spare.bytes() == 0);
  CHECK(!offer_mapping(spare, kSpareBytes));
}

TEST_CASE("spare mappings: each and all are limited, and the nearest size is taken") {
  SpareMappings spare;
  spare.take(kSpareBytes);
  CHECK(!offer_mapping(spare, 2 * SpareMappings::kMappingMax));
  CHECK(offer_mapping(spare, 2 * kSpareBytes));
  for (int i = 0; i < 100; i++) offer_mapping(spare, kSpareBytes);
  CHECK(spare.bytes() == SpareMappings::kBytesMax);
  for (const size_t bytes : {kSpareBytes, 2 * kSpareBytes}) {
    const SpareMappings::Mapping taken = spare.take(bytes - 1000);
    REQUIRE(taken.bytes == bytes);
    unmap(taken.data, taken.bytes);
  }
  spare.shrink_to(kSpareBytes + 1);
  CHECK(spare.bytes() == kSpareBytes);
}

TEST_CASE("spare mappings: a discarded block is filled again, and grows by zeros") {
  LargeAllocator& allocator = large_allocator(AllocatorKind::kPooled);
  if (!allocator.releases_parts()) return;  // it maps nothing
  DiscardedBlocks discarded(allocator);
  for (const size_t bytes : {kSpareBytes - 1000, kSpareBytes / 4 * 3 + 1, 2 * kSpareBytes - 1}) {
    char* const first = allocator.allocate_to_fill(kSpareBytes);
    memset(first, 'x', kSpareBytes);
    discarded.add(first, kSpareBytes);
    CHECK(discarded.empty());
    char* block = allocator.allocate_to_fill(bytes);
    CHECK(block[0] == 'x');
    memset(block, 'y', bytes);
    const size_t grown = bytes + 200'000;
    block = allocator.reallocate(block, bytes, grown);
    CHECK(std::all_of(block + allocator.zero_behind(bytes, grown), block + grown,
                      [](char c) { return c == 0; }));
    allocator.release(block, grown);
  }
  decay_heap();
  decay_heap();  // other tests expect that nothing is kept
}

}  // namespace cobnut
