// Sums per-shard counters without reading every shard each time.
//
// The shards are divided into groups, and each group has a version number. A ShardSum caches the
// subtotal of each group, and reads a group again only if a thread has locked one of its shards
// since. So the sum is as fresh as a full scan, provided that only a shard's holder changes its
// counters.
//
// Cost: one load for each unchanged group. Between two sums, writers increment a version at most
// once for each shard (ShardLock::watch()). Any thread may ask for a sum, even while it holds
// shards.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/prefetch.h"
#include "metrics/counters.h"
#include "shard/shard_map.h"

namespace cobnut {

class ShardVersions {
 public:
  static constexpr size_t kGroupShards = 16;

  // REQUIRES: no shard is locked after this object is destroyed.
  explicit ShardVersions(const ShardMap& shards) : shards_(shards) {}

  size_t groups() const { return (shards_.size() + kGroupShards - 1) / kGroupShards; }
  std::span<Shard* const> shards(size_t group) const {
    return shards_.all().subspan(group * kGroupShards, std::min(kGroupShards, shards_.size()));
  }
  uint64_t of(size_t group) const { return versions_[group].load(); }

  // Makes the next holder of any shard in the group increment the group's version. Returns false if
  // one of the shards is held now.
  // REQUIRES: the caller has already read the version.
  bool watch(size_t group) {
    for (const Shard* shard : shards(group)) prefetch(&shard->lock);
    return std::ranges::all_of(shards(group),
                               [&](Shard* shard) { return shard->lock.watch(versions_[group]); });
  }
  // Makes the next holder of `shard` raise `flag`. REQUIRES: the caller holds the shard.
  void report_next_holder(Shard& shard, WorkFlag& flag) {
    shard.lock.watch(versions_[shard.lock.id() / kGroupShards]);
    shard.lock.report_next_holder(&flag);
  }
  // Reads a counter of one shard. Returns nullopt if that shard, or another in its group, was
  // locked during the read.
  std::optional<uint64_t> read_exactly(Shard& shard, const Counter& counter) {
    const size_t group = shard.lock.id() / kGroupShards;
    const uint64_t version = of(group);
    if (!shard.lock.watch(versions_[group])) return std::nullopt;
    const uint64_t value = counter.get();
    return is_still(group, version) ? std::optional(value) : std::nullopt;
  }
  // Returns whether the group still has `version`. It uses fetch_add(0), because a plain load could
  // be reordered before the caller's earlier loads of counters.
  bool is_still(size_t group, uint64_t version) { return versions_[group].fetch_add(0) == version; }
  // Invalidates all cached subtotals. Call it after changing counters without holding their shards.
  void raise_all() {
    for (std::atomic<uint64_t>& version : versions_) version.fetch_add(1);
  }

 private:
  const ShardMap& shards_;
  alignas(64) std::array<std::atomic<uint64_t>, ShardMap::kCountMax / kGroupShards> versions_{};
};

// A cached sum over all shards. `Counts` is a uint64_t, a struct of them, or a vector of such
// structs. The callback `add(Shard&, Counts&)` adds one shard's counters, and must behave the same
// in every call on one ShardSum.
template <typename Counts>
class ShardSum {
 public:
  // Returns the sum, which includes every change that was complete before the call.
  template <typename Add>
  Counts get(ShardVersions& versions, Add add) {
    // A single group is cheaper to read than to lock the mutex.
    if (versions.groups() == 1) return read(versions.shards(0), add);
    const MutexLock lock(mutex_);
    update(versions, add);
    return total_;
  }

  // Like get(), but returns the subtotal of each group.
  template <typename Add>
  std::vector<Counts> parts(ShardVersions& versions, Add add) {
    const MutexLock lock(mutex_);
    update(versions, add);
    return parts_;
  }

  // Returns the subtotal of each group, or nullopt for a group in which a shard was locked during
  // the read.
  template <typename Add>
  std::vector<std::optional<Counts>> exact_parts(ShardVersions& versions, Add add) {
    const MutexLock lock(mutex_);
    update(versions, add);
    std::vector<std::optional<Counts>> parts(parts_.size());
    for (size_t group = 0; group < parts.size(); group++) {
      if (seen_[group] != kUnsettled) parts[group] = parts_[group];
    }
    return parts;
  }

  // Returns the sum at one instant during the call, at which no command was half done. Returns
  // nullopt if any shard was locked meanwhile, perhaps by the caller.
  template <typename Add>
  std::optional<Counts> exact(ShardVersions& versions, Add add) {
    const MutexLock lock(mutex_);
    update(versions, add, Until::kFirstHeld);
    for (size_t group = 0; group < seen_.size(); group++) {
      if (versions.of(group) != seen_[group]) return std::nullopt;
    }
    return total_;
  }

 private:
  // Marks a subtotal that must be read again. No real version gets this high.
  static constexpr uint64_t kUnsettled = UINT64_MAX;
  enum class Until : uint8_t { kEnd, kFirstHeld };

  template <typename Add>
  static Counts read(std::span<Shard* const> shards, Add add) {
    Counts counts{};
    for (Shard* shard : shards) add(*shard, counts);
    return counts;
  }

  template <typename Add>
  void update(ShardVersions& versions, Add add, Until until = Until::kEnd) NEEDS(mutex_) {
    const size_t groups = versions.groups();
    seen_.resize(groups, kUnsettled);
    parts_.resize(groups);
    for (size_t group = 0; group < groups; group++) {
      const uint64_t version = versions.of(group);
      if (version == seen_[group]) continue;
      const bool is_free = versions.watch(group);
      if (!is_free && until == Until::kFirstHeld) return;
      Counts part = read(versions.shards(group), add);
      seen_[group] = is_free && versions.is_still(group, version) ? version : kUnsettled;
      add_to(total_, parts_[group], -1);
      add_to(total_, part, 1);
      parts_[group] = std::move(part);
    }
  }

  template <typename Fields>
  static void add_to(Fields& total, const Fields& part, int sign) {
    using Words = std::array<uint64_t, sizeof(Fields) / sizeof(uint64_t)>;
    auto sums = std::bit_cast<Words>(total);
    const auto words = std::bit_cast<Words>(part);
    for (size_t i = 0; i < sums.size(); i++) sums[i] += static_cast<uint64_t>(sign) * words[i];
    total = std::bit_cast<Fields>(sums);
  }
  template <typename Fields>
  static void add_to(std::vector<Fields>& total, const std::vector<Fields>& part, int sign) {
    if (total.size() < part.size()) total.resize(part.size());
    for (size_t i = 0; i < part.size(); i++) add_to(total[i], part[i], sign);
  }

  Mutex mutex_;
  // For each group, the version at which its subtotal was read.
  std::vector<uint64_t> seen_ GUARDED_BY(mutex_);
  std::vector<Counts> parts_ GUARDED_BY(mutex_);
  Counts total_ GUARDED_BY(mutex_){};
};

}  // namespace cobnut
