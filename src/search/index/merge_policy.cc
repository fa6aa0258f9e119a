#include "search/index/merge_policy.h"

#include <algorithm>

namespace cobnut::search {
namespace {

constexpr size_t kPartsDue = 8, kPartsOverdue = 16;
constexpr size_t kTierRatio = 4;
constexpr size_t kMergedBytesMax = size_t{64} << 20;
constexpr uint64_t kDeadPercentMax = 20;

std::span<LiveSegment> first_tier(std::span<LiveSegment> parts) {
  size_t largest = 0, size = 0;
  for (size_t i = 0; i < parts.size(); i++) {
    const size_t bytes = parts[i].live_bytes();
    largest = std::max(largest, bytes);
    if (bytes * kTierRatio >= largest) size = i + 1;
  }
  return parts.first(size);
}

struct Cheapest {
  void offer(std::span<LiveSegment> candidate) {
    size_t sum = 0;
    for (const LiveSegment& part : candidate) {
      if (part.merge != nullptr) return;
      sum += part.live_bytes();
    }
    if (sum >= bytes || (sum > kMergedBytesMax && candidate.size() > 1)) return;
    parts = candidate;
    bytes = sum;
  }

  std::span<LiveSegment> parts;
  size_t bytes = SIZE_MAX;
};

}  // namespace

std::span<LiveSegment> choose_merge(std::span<LiveSegment> parts, Urgency urgency) {
  Cheapest cheapest;
  if (urgency == Urgency::kDue) {
    for (LiveSegment& part : parts) {
      const bool is_wasteful = part.dead_weight * 100 >= part.segment->weight * kDeadPercentMax;
      if (is_wasteful) cheapest.offer({&part, 1});
    }
  }
  const size_t count = urgency == Urgency::kDue ? kPartsDue : kPartsOverdue;
  while (parts.size() >= count) {
    const std::span<LiveSegment> tier = first_tier(parts);
    // A tier merges from its old end. Else small segments would be left between large ones.
    Cheapest oldest;
    for (size_t i = 0; i + count <= tier.size() && oldest.parts.empty(); i++) {
      oldest.offer(tier.subspan(i, count));
    }
    if (oldest.bytes < cheapest.bytes) cheapest = oldest;
    parts = parts.subspan(tier.size());
  }
  return cheapest.parts;
}

Urgency urgency_of(std::span<LiveSegment> parts) {
  if (choose_merge(parts, Urgency::kDue).empty()) return Urgency::kNone;
  return choose_merge(parts, Urgency::kOverdue).empty() ? Urgency::kDue : Urgency::kOverdue;
}

std::span<LiveSegment> choose_shrinking_merge(std::span<LiveSegment> parts, size_t bytes) {
  for (; !parts.empty(); parts = parts.subspan(1)) {
    size_t count = 0, sum = 0, largest = 0;
    for (; count < parts.size() && sum + parts[count].live_bytes() <= kMergedBytesMax; count++) {
      sum += parts[count].live_bytes();
      largest = std::max(largest, parts[count].live_bytes());
    }
    if (sum - largest > bytes) return parts.first(count);
  }
  return {};
}

}  // namespace cobnut::search
