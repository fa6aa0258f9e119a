// Sums of the counters that shards publish, without a walk over all shards.
//
// The shards are divided into groups, and each group has a version. A ShardSum keeps the part of
// each group, and reads a group again only if a thread has held one of its shards since. So the sum
// is as fresh as a walk, provided that only the holder of a shard changes its counters.
//
// Cost: one load for each quiet group. Writers raise a version only once for each shard and
// summation (ShardLock::watch()). Any thread may ask, also while it holds shards.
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

  // REQUIRES: no shard is locked after this object's end.
  explicit ShardVersions(const ShardMap& shards) : shards_(shards) {}

  size_t groups() const { return (shards_.size() + kGroupShards - 1) / kGroupShards; }
  std::span<Shard* const> shards(size_t group) const {
    return shards_.all().subspan(group * kGroupShards, std::min(kGroupShards, shards_.size()));
  }
  uint64_t of(size_t group) const { return versions_[group].load(); }

  // Makes the next holder of any of the group's shards raise its version. False: one is held now.
  // REQUIRES: the caller has read the version before.
  bool watch(size_t group) {
    for (const Shard* shard : shards(group)) prefetch(&shard->lock);
    return std::ranges::all_of(shards(group),
                               [&](Shard* shard) { return shard->lock.watch(versions_[group]); });
  }
  // Makes the next holder of this shard raise the flag. REQUIRES: the caller holds it.
  void report_next_holder(Shard& shard, WorkFlag& flag) {
    shard.lock.watch(versions_[shard.lock.id() / kGroupShards]);
    shard.lock.report_next_holder(&flag);
  }
  // Reads a counter of one shard. Nothing: the shard, or another of its group, was held meanwhile.
  std::optional<uint64_t> read_exactly(Shard& shard, const Counter& counter) {
    const size_t group = shard.lock.id() / kGroupShards;
    const uint64_t version = of(group);
    if (!shard.lock.watch(versions_[group])) return std::nullopt;
    const uint64_t value = counter.get();
    return is_still(group, version) ? std::optional(value) : std::nullopt;
  }
  // A plain load could take effect before the caller's earlier loads of counters.
  bool is_still(size_t group, uint64_t version) { return versions_[group].fetch_add(0) == version; }
  // For a thread that has changed counters without holding their shards.
  void raise_all() {
    for (std::atomic<uint64_t>& version : versions_) version.fetch_add(1);
  }

 private:
  const ShardMap& shards_;
  alignas(64) std::array<std::atomic<uint64_t>, ShardMap::kCountMax / kGroupShards> versions_{};
};

// Counts is a uint64_t, a struct of them, or a vector of such structs. `add(Shard&, Counts&)`
// adds one shard, and must do the same in every call to one object.
template <typename Counts>
class ShardSum {
 public:
  // It includes every change that was complete before the call.
  template <typename Add>
  Counts get(ShardVersions& versions, Add add) {
    if (versions.groups() == 1) return read(versions.shards(0), add);  // not worth a mutex
    const MutexLock lock(mutex_);
    update(versions, add);
    return total_;
  }

  // The same for each group.
  template <typename Add>
  std::vector<Counts> parts(ShardVersions& versions, Add add) {
    const MutexLock lock(mutex_);
    update(versions, add);
    return parts_;
  }

  // The same, but a group has no part if one of its shards was held meanwhile.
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

  // The sum at one moment during the call, at which no command was half done. Nothing: a shard was
  // held meanwhile, perhaps by the caller.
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
  static constexpr uint64_t kUnsettled = UINT64_MAX;  // no version gets so high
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
  std::vector<uint64_t> seen_ GUARDED_BY(mutex_);  // by group: the version of its part
  std::vector<Counts> parts_ GUARDED_BY(mutex_);
  Counts total_ GUARDED_BY(mutex_){};
};

}  // namespace cobnut
