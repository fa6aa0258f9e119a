// Size classes of the pool: steps of 16 bytes up to 256, then 8 classes for each doubling up to
// 4096. Rounding up wastes 9.5 % with requests of 24 to 128 bytes, and 4.1 % with 100 to 4096
// bytes. Powers of two would waste 32 % (simulation). The compiler computes the tables.
//
// These are the *coarse* classes. Entries of 512 bytes to 2 KiB also have *fine* ones, which waste
// about 1 %. A run of a fine class takes a whole span, so a pool uses it only for a common size.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace cobnut {

constexpr size_t kGranule = 16;  // bytes: the smallest block and the unit of handles
// Bytes: the largest block of the pool, which takes an entry with its key and its value.
constexpr size_t kPoolBlockMax = 4096;
// What runs are made of, and the unit in which a fresh run becomes resident: the page of the
// processor.
constexpr size_t kFrameBytes = 4096;
constexpr size_t kFramesPerSpan = 16;
constexpr size_t kFrameGranules = kFrameBytes / kGranule;

// Span index (20 bits) . granule of 16 bytes in the span (12 bits): 64 GiB of small blocks a shard.
using Handle = uint32_t;
constexpr Handle kNoHandle = UINT32_MAX;

constexpr size_t kCoarseClasses = 16 + 4 * 8;                // to 256 bytes, and four doublings
constexpr size_t kFineBytesMin = 512, kFineBytesMax = 2176;  // the longest inline value and a key

struct SizeClass {
  uint16_t granules;  // granules per block
  uint16_t blocks;    // blocks per run
  uint8_t order;      // a run has 2^order frames, aligned in its span to its size
  uint8_t coarse;     // the smallest coarse class whose blocks are as large

  constexpr size_t bytes() const { return granules * kGranule; }
  constexpr size_t frames() const { return size_t{1} << order; }
};

namespace internal {

constexpr size_t size_class_bytes(size_t index) {
  if (index < 16) return (index + 1) * kGranule;
  const size_t doubling = (index - 16) / 8;  // 256 -> 512 is the first
  return (size_t{256} << doubling) + ((index - 16) % 8 + 1) * (size_t{32} << doubling);
}

// Chooses how long the runs of a class are. Short runs are better, because each shard holds a
// half-used run of every class that it has seen. But a run has at least 4 blocks, since taking and
// returning runs would cost more than the blocks otherwise. And little of it may be wasted after
// its last block: 1/256 for blocks of up to 256 bytes, which most keys are in (1/32 would cost 1.2
// bytes more for a key of 16 bytes with 64 bytes of value), and 1/32 for larger ones. If no run
// wastes so little, the one that wastes least is taken (blocks of 3328 bytes: 3.5 % of a span).
constexpr SizeClass make_size_class(size_t index) {
  const size_t bytes = size_class_bytes(index);
  uint8_t best = 0;
  size_t best_waste = SIZE_MAX;  // in the span that such runs fill
  for (uint8_t order = 0; order <= 4; order++) {
    const size_t run_bytes = kFrameBytes << order;
    if (run_bytes / bytes < 4) continue;
    const size_t waste = run_bytes % bytes * (kFramesPerSpan >> order);
    if (waste >= best_waste) continue;
    best = order;
    best_waste = waste;
    if (waste * (bytes <= 256 ? 256 : 32) <= kFrameBytes * kFramesPerSpan) break;
  }
  return {static_cast<uint16_t>(bytes / kGranule),
          static_cast<uint16_t>((kFrameBytes << best) / bytes), best, static_cast<uint8_t>(index)};
}

// A fine class has the largest blocks of which a span holds a certain number. It lies within one
// coarse class, and exists only if a span holds more of its blocks than of the coarse ones.
constexpr void for_each_fine_class(const auto& visit) {
  constexpr size_t kSpanGranules = kFramesPerSpan * kFrameGranules;
  SizeClass coarse = make_size_class(0);
  for (size_t size = kFineBytesMin / kGranule + 1; size * kGranule <= kFineBytesMax; size++) {
    while (coarse.granules < size) coarse = make_size_class(coarse.coarse + 1);
    const size_t blocks = kSpanGranules / size;
    const bool is_largest = size == coarse.granules || size == kSpanGranules / blocks;
    if (!is_largest || blocks * coarse.frames() == coarse.blocks * kFramesPerSpan) continue;
    visit(SizeClass{static_cast<uint16_t>(size), static_cast<uint16_t>(blocks), 4, coarse.coarse});
  }
}

}  // namespace internal

constexpr size_t kSizeClasses = [] {
  size_t count = kCoarseClasses;
  internal::for_each_fine_class([&](SizeClass) { count++; });
  return count;
}();

// The coarse classes, the fine ones, and then all again: a retired run has the second number of its
// class (Pool::retire()).
inline constexpr auto kSizeClass = [] {
  std::array<SizeClass, 2 * kSizeClasses> classes{};
  size_t i = 0;
  for (; i < kCoarseClasses; i++) classes[i] = internal::make_size_class(i);
  internal::for_each_fine_class([&](SizeClass fine) { classes[i++] = fine; });
  for (; i < classes.size(); i++) classes[i] = classes[i - kSizeClasses];
  return classes;
}();

static_assert(kSizeClass[0].bytes() == kGranule && kSizeClass[15].bytes() == 256);
static_assert(kSizeClass[kCoarseClasses - 1].bytes() == kPoolBlockMax);
static_assert(kSizeClass.size() < UINT8_MAX);

namespace internal {

using ClassOfGranules = std::array<uint8_t, kPoolBlockMax / kGranule + 1>;

// From the number of granules of a request to its class, the smallest of at least `min_bytes`.
constexpr ClassOfGranules make_class_of_granules(size_t min_bytes) {
  ClassOfGranules classes{};
  size_t coarse = 0, fine = kCoarseClasses;
  for (size_t granules = 0; granules < classes.size(); granules++) {
    const size_t bytes = granules * kGranule < min_bytes ? min_bytes : granules * kGranule;
    while (kSizeClass[coarse].bytes() < bytes) coarse++;
    while (fine < kSizeClasses && kSizeClass[fine].bytes() < bytes) fine++;
    const bool has_fine = fine < kSizeClasses && kSizeClass[fine].coarse == coarse;
    classes[granules] = static_cast<uint8_t>(has_fine ? fine : coarse);
  }
  return classes;
}

inline constinit ClassOfGranules class_of_granules = make_class_of_granules(kGranule);

}  // namespace internal

// The option memory-min-block-size: no pool makes smaller blocks.
// REQUIRES: no pool has a block yet.
inline void set_min_block_bytes(size_t bytes) {
  internal::class_of_granules = internal::make_class_of_granules(bytes);
}

// REQUIRES: bytes <= kPoolBlockMax.
inline uint32_t size_class_of(size_t bytes) {
  return internal::class_of_granules[(bytes + kGranule - 1) / kGranule];
}

}  // namespace cobnut
