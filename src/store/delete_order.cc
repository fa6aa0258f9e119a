#include "store/delete_order.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/text.h"

namespace cobnut::store {
namespace {

// Waiting deletes take at most a fifth of the writer's time.
constexpr int64_t kDelayedPauseFactor = 4;
constexpr int64_t kDelayedCalmMs = 20, kDelayedMostMs = 100;  // between two looks
// A key that is written and deleted all the time would extend a horizon for ever.
constexpr uint32_t kHorizonExtensionsMax = 8;

}  // namespace

void DeleteOrder::begin(uint64_t last_number, bool hurries, int64_t now_ms) {
  last_number_ = last_number;
  hurries_ = hurries;
  began_ms_ = now_ms;
  pending_ = {};
  late_steps_ = {};
  first_missed_ = first_delayed_ = first_planned_ = UINT64_MAX;
}

void DeleteOrder::look_at(const OutboxEntry& own, bool is_in_sweep) {
  if (!is_in_sweep || own.is_through || own.is_delete() || own.retry_state.failures > 0) {
    pending_.add(own, context_.store.name);
  } else if (own.first_write < own.order) {
    late_steps_.add(own.first_write, own.order);
  }
}

std::vector<Sweep::Step> DeleteOrder::plan(std::span<const StorePointer> reached) {
  reaches_any_ = !reached.empty();
  reaches_own_ = std::ranges::count(reached, context_.store.name, &Store::name) > 0;
  const auto earlier = std::exchange(horizons_, {});
  if (!reaches_any_ || sweep_.deletes() == 0) return {};
  if (!reaches_own_) {
    pending_ = {};
    late_steps_ = {};
  }
  const int64_t began_us = monotonic_clock_us();
  const bool reads = began_us >= next_read_us_;
  for (const StorePointer& other : reached) {
    if (reads && other.get() != &context_.store) read_entries(*other);
  }
  const int64_t read_us = monotonic_clock_us() - began_us;
  if (!reads) pending_.first = 0;
  pending_.replaced.seal();
  late_steps_.seal();
  took_ms_ = monotonic_clock_ms() - began_ms_;

  std::vector<Sweep::Step> refused;
  sweep_.keep_deletes_if([&](Sweep::Step& step) {
    const auto known = earlier.find(step.delete_number);
    Horizon horizon = known == earlier.end() ? Horizon{step.delete_number} : known->second;
    extend(horizon);
    if (horizon.extensions > 0) horizons_[step.delete_number] = horizon;
    step.horizon = horizon.number;
    step.order = std::max(step.order, reaches_own_ ? late_steps_.extend(step.horizon) : 0);
    first_planned_ = std::min(first_planned_, step.delete_number);
    if (is_clear(step.horizon)) return true;
    pending_.first_aside <= step.horizon ? refused.push_back(step) : delay(step.delete_number);
    return false;
  });
  if (reads && first_delayed_ != UINT64_MAX) {
    next_read_us_ = began_us + (1 + kDelayedPauseFactor) * read_us;
    if (hurries_) hurry(reached);
  }
  return refused;
}

std::string DeleteOrder::refusal() const {
  return "the delete could destroy an earlier write of map '" + printable(pending_.map_of_aside) +
         "', which is set aside";
}

void DeleteOrder::read_entries(const Store& other) {
  constexpr size_t kLooksMax = 1000;  // while a shard is held
  const Server& server = context_.server;
  const Bytes prefix = prefix_of_map(other.name);
  server.stores.filled_outboxes().each([&](size_t i) {
    std::string from(prefix);
    bool has_more = true;
    while (std::exchange(has_more, false)) {
      context_.with_own_shard(i, [&](Shard& shard, MapNumber, Effects*) {
        const MapNumber map = server.maps.in_force().find(other.name);
        const Outbox::Entries& entries = shard.outbox.entries();
        auto at = entries.lower_bound(from);
        const auto is_within = [&] { return at != entries.end() && at->first.starts_with(prefix); };
        for (size_t looks = 0; is_within() && looks < kLooksMax; ++at, looks++) {
          if (at->second.map == map) pending_.add(at->second, other.name);
        }
        has_more = is_within();
        if (has_more) from = at->first;
      });
    }
  });
}

// Two maps may wait for writes of each other, and must not wake each other without a pause.
void DeleteOrder::hurry(std::span<const StorePointer> reached) {
  if (began_ms_ < next_hurry_ms_) return;
  next_hurry_ms_ = sweep_.next_retry_ms();
  for (const StorePointer& other : reached) {
    if (other.get() == &context_.store || other->source.write != StoreWrite::kBehind) continue;
    other->is_awaited.store(true);
    other->wake();
  }
}

// An earlier write may have moved its row out of reach, and a later DEL of its key has replaced it.
// This delete then removes that row in place of the later one, so it waits for the same writes.
void DeleteOrder::extend(Horizon& horizon) const {
  for (; is_clear(horizon.number) && horizon.extensions < kHorizonExtensionsMax;
       horizon.extensions++) {
    const uint64_t further = pending_.replaced.extend(horizon.number);
    if (std::exchange(horizon.number, further) == further) return;
  }
}

// The pauses grow while no further delete comes.
void DeleteOrder::delay(uint64_t delete_number) {
  first_delayed_ = std::min(first_delayed_, delete_number);
  first_planned_ = std::min(first_planned_, delete_number);
  if (delete_number > newest_delayed_) {
    newest_delayed_ = delete_number;
    newest_delayed_ms_ = next_hurry_ms_ = began_ms_;
  }
  const int64_t pause_ms = std::clamp<int64_t>((began_ms_ - newest_delayed_ms_) / 4,
                                               hurries_ ? 1 : kDelayedCalmMs, kDelayedMostMs);
  sweep_.note_retry(began_ms_ + took_ms_ + std::max(pause_ms, kDelayedPauseFactor * took_ms_));
}

bool DeleteOrder::may_send(const Sweep::Step& step, uint64_t delete_number) {
  if (!reaches_any_ || delete_number == 0) return true;
  if (delete_number == step.delete_number && step.horizon < first_missed_) return true;
  delay(delete_number);
  return false;
}

void DeleteOrder::note_missed(const Sweep::Step& step) {
  if (reaches_own_ && step.delete_number == 0)
    first_missed_ = std::min(first_missed_, step.first_write);
}

}  // namespace cobnut::store
