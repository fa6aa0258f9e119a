#include "executor/eviction/demotion_round.h"

#include <algorithm>
#include <atomic>

#include "base/clock.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/upkeep.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

DemotionRound::End end_at(tier::Room room) {
  using enum DemotionRound::End;
  if (room == tier::Room::kYes) return kGoesOn;
  return room == tier::Room::kSoon ? kDiskBusy : kExhausted;
}

}  // namespace

bool has_values_to_demote(const Server& server) {
  const auto has_some = [](const Shard* shard) {
    return shard->keyspace.maps().tierable_keys.get() > 0;
  };
  return server.tier != nullptr && server.tier->writer.room() != tier::Room::kNo &&
         std::ranges::any_of(server.shards, has_some);
}

DemotionRound::DemotionRound(Server& server, int64_t budget_us)
    : server_(server),
      maps_(server.maps.tiered()),
      limit_(data_limit(server)),
      budget_us_(budget_us) {}

DemotionRound::DemotionRound(Server& server, const MapTable& table, MapNumber map,
                             int64_t budget_us)
    : server_(server),
      table_(&table),
      map_(map),
      maps_(table[map].max_bytes > 0 ? table.sets().tiered & map_bit(map) : 0),
      limit_(table[map].max_bytes),
      budget_us_(budget_us) {}

// A map admits a write only while it is below its limit.
int64_t DemotionRound::excess() const {
  const int64_t used = table_ == nullptr ? static_cast<int64_t>(server_.budget.used())
                                         : table_->load(map_).bytes.load() + 1;
  return used - static_cast<int64_t>(limit_);
}

uint64_t DemotionRound::tierable_in(const Shard& shard) const {
  const ShardMaps& maps = shard.keyspace.maps();
  return (table_ == nullptr ? maps.tierable_bytes : maps.stats(map_).tierable_bytes).get();
}

// Then step 1 applies, without a look at the other shards.
bool DemotionRound::has_its_share(const Shard& shard) const {
  const uint64_t share = limit_ / server_.shards.size();
  const uint64_t here =
      table_ == nullptr ? shard.entry_bytes.get() : shard.keyspace.maps().stats(map_).bytes.get();
  return here > share - share / 4 && tierable_in(shard) > share / 10 &&
         excess() < static_cast<int64_t>(tierable_in(shard) / 8);
}

bool DemotionRound::run(Shard* written, const WithShardLock& with_lock,
                        const std::function<bool()>& evict) {
  if (maps_ == 0) return evict();
  End end = End::kExhausted;
  if (written != nullptr && has_its_share(*written))
    end = demote_at_bar(written, excess(), with_lock).value_or(End::kExhausted);
  if (end == End::kExhausted) end = demote_above_tenth(with_lock);
  if (end == End::kExhausted && evict()) return true;
  if (end == End::kExhausted) end = demote(server_.shards.all(), 0, with_lock);
  if (end == End::kDiskBusy)
    server_.pauses.begin(table_ == nullptr ? PauseReason::kEvictionBehind
                                           : PauseReason::kMapBehind);
  return end != End::kExhausted;
}

DemotionRound::End DemotionRound::run_in_held(std::span<Shard* const> held) {
  return demote(held, 0, [](Shard& shard, const auto& work) {
    work(shard);
    return true;
  });
}

DemotionRound::End DemotionRound::free_bytes(Shard& held, int64_t bytes,
                                             const WithShardLock& with_lock) {
  const std::optional<End> end = demote_at_bar(&held, std::min(bytes, excess()), with_lock);
  return end ? *end : demote_from(held, wanted_at_bar_);
}

bool DemotionRound::take_at_bar(Shard& shard, Domain domain) {
  const uint64_t before = tierable_in(shard);
  const DemoteResult demoted = shard.keyspace.cold_values().demote_at_bar(domain.map);
  if (demoted == DemoteResult::kNoRoom) end_at_bar_ = end_at(server_.tier->writer.room());
  wanted_at_bar_ -= static_cast<int64_t>(before - tierable_in(shard));
  shard.keyspace.upkeep().free_piece();  // Frees part of a large value or a flushed table.
  shard.publish_all_memory();
  is_time_up();
  return demoted == DemoteResult::kYes || demoted == DemoteResult::kNoRoom;
}

// The largest map gives. Nothing: too few values were found at its bar.
std::optional<DemotionRound::End> DemotionRound::demote_at_bar(Shard* written, int64_t bytes,
                                                               const WithShardLock& with_lock) {
  const auto weigh = [](const Shard& shard, MapNumber map) {
    return shard.keyspace.maps().stats(map).tierable_bytes.get();
  };
  wanted_at_bar_ = bytes;
  end_at_bar_ = End::kGoesOn;
  // Other loops may demote for the same excess, so the loop also watches the excess itself.
  while (wanted_at_bar_ > 0 && !is_over() && excess() > -extra_bytes(server_.shards.size())) {
    if (maps_ == 0) return std::nullopt;
    const MapNumber map =
        largest_domain(server_, maps_, true, server_.eviction_hints.largest_tiered, weigh);
    const Sweeper::End end = Sweeper(server_, {map, true}, *this, with_lock).take(written);
    if (end == Sweeper::End::kNothing) return std::nullopt;
    if (end == Sweeper::End::kBusy) break;
  }
  return end_at_bar_;
}

// Shards give a little more than is needed, so that not every write has to look at all of them.
int64_t DemotionRound::extra_bytes(size_t shards) const {
  return static_cast<int64_t>(
      std::min<uint64_t>(limit_ / 256, 64 * std::max<size_t>(shards, 1024)));
}

// Step 1. If it has found too few values, the next small writes rely on that. Otherwise each of
// them would read all shards before it evicts.
DemotionRound::End DemotionRound::demote_above_tenth(const WithShardLock& with_lock) {
  constexpr size_t kShardsLeast = 256;
  const size_t count = server_.shards.size();
  if (count < kShardsLeast) return demote(server_.shards.all(), limit_ / 10, with_lock);
  std::atomic<int64_t>& until_us = server_.eviction_hints.keeps_values_until_us[map_];
  const int64_t now_us = monotonic_clock_us();
  if (now_us < until_us.load() && excess() > 0 && excess() <= extra_bytes(count))
    return End::kExhausted;
  const End end = demote(server_.shards.all(), limit_ / 10, with_lock);
  // A quarter of a microsecond for each shard is several times what the walk takes.
  if (end == End::kExhausted) until_us.store(now_us + static_cast<int64_t>(count / 4));
  return end;
}

// Only a fresh sum shows that too few values are left, since other threads store more meanwhile.
DemotionRound::End DemotionRound::demote(std::span<Shard* const> shards, uint64_t kept_bytes,
                                         const WithShardLock& with_lock) {
  while (shards.size() == server_.shards.size() && excess() > 0 && !time_is_up_) {
    if (const End end = end_at(server_.tier->writer.room()); end != End::kGoesOn) return end;
    uint64_t sum = 0;
    for (const Shard* shard : shards) sum += tierable_in(*shard);
    if (sum <= kept_bytes) return End::kExhausted;
    const int64_t wanted =
        std::min(excess() + extra_bytes(shards.size()), static_cast<int64_t>(sum - kept_bytes));
    const std::optional<End> end = demote_at_bar(nullptr, wanted, with_lock);
    if (!end) break;
    if (*end != End::kGoesOn || wanted_at_bar_ > 0) return excess() > 0 ? *end : End::kGoesOn;
  }
  return demote_from_fullest(shards, kept_bytes, with_lock);
}

// Each shard chooses alone (R5). The fullest gives up to an eighth of its values, then the next.
DemotionRound::End DemotionRound::demote_from_fullest(std::span<Shard* const> shards,
                                                      uint64_t kept_bytes,
                                                      const WithShardLock& with_lock) {
  if (excess() <= 0) return End::kGoesOn;
  End end = end_at(server_.tier->writer.room());
  const int64_t extra = extra_bytes(shards.size());
  // An eighth of one among many shards is less than the extra bytes.
  const int64_t goal = shards.size() > kSampledShards ? -extra : 0;
  const auto goes_on = [&] { return end == End::kGoesOn && !time_is_up_; };
  while (goes_on() && excess() > 0) {
    uint64_t sum = 0;
    FullestFirst fullest(shards, [&](const Shard& shard) {
      const uint64_t bytes = tierable_in(shard);
      sum += bytes;
      return bytes;
    });
    if (sum <= kept_bytes) return End::kExhausted;
    while (goes_on() && excess() > goal && sum > kept_bytes) {
      if (fullest.empty()) return end;  // the rest is in busy shards
      const auto [most, shard] = fullest.take();
      const bool is_needed = excess() > 0;
      const int64_t wanted = std::min(excess() + extra, static_cast<int64_t>(most / 8 + 1));
      if (!with_lock(*shard, [&](Shard& held) { end = demote_from(held, wanted); })) continue;
      if (end != End::kGoesOn && !is_needed) return End::kGoesOn;
      const uint64_t left = tierable_in(*shard);
      sum = sum - most + left;
      fullest.put_back(*shard, left);
    }
  }
  return end;
}

DemotionRound::End DemotionRound::demote_from(Shard& shard, int64_t bytes) {
  const auto target = std::max<int64_t>(static_cast<int64_t>(tierable_in(shard)) - bytes, 0);
  End end = End::kGoesOn;
  while (end == End::kGoesOn && static_cast<int64_t>(tierable_in(shard)) > target &&
         !is_time_up()) {
    const DemoteResult demoted = shard.keyspace.cold_values().demote_coldest(maps_);
    if (demoted == DemoteResult::kNone) end = End::kExhausted;
    if (demoted == DemoteResult::kNoRoom) end = end_at(server_.tier->writer.room());
    shard.keyspace.upkeep().free_piece();  // Frees part of a large value or a flushed table.
  }
  shard.publish_all_memory();
  return end;
}

bool DemotionRound::is_time_up() {
  constexpr uint64_t kSearchesPerLook = 8;
  if (++searches_ % kSearchesPerLook != 0) return time_is_up_;
  const int64_t now_us = monotonic_clock_us();
  if (deadline_us_ == 0) deadline_us_ = now_us + budget_us_;
  return time_is_up_ = now_us >= deadline_us_;
}

}  // namespace cobnut
