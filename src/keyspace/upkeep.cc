#include "keyspace/upkeep.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "keyspace/expiry/cells.h"
#include "keyspace/keyspace_parts.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

// Returns nullptr if the table of this wheel item is retired.
Table* table_of_item(const KeyspaceParts& parts, uint64_t item) {
  const uint32_t id = item_table(item);
  return id < parts.table_by_id.size() ? parts.table_by_id[id] : nullptr;
}

}  // namespace

bool Upkeep::run(int64_t budget_us) {
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const bool expires_more = expire_slice(deadline_us);
  bool more = free_slice(deadline_us);
  parts_.entries.layouts().release_unused();
  if (expires_more) return true;  // Shrinking now would rehash keys that are about to be removed.
  more |= shrink_slice(deadline_us);
  return more || free_slice(deadline_us);  // shrinking retires empty tables
}

// Drops the stale items of the expiry wheel if there are many. cells.h says how they arise.
void Upkeep::drop_needless_items() {
  constexpr size_t kFew = 32;
  const SegmentStore& segments = parts_.segments;
  const size_t cells =
      size_t{kCells} * (segments.count(SegmentClass::kTiny) + segments.count(SegmentClass::kSmall) +
                        segments.count(SegmentClass::kBig));
  if (parts_.wheel.is_mostly_stale()) drop_stale_timers();
  if (parts_.wheel.items() > 2 * cells + kFew) parts_.wheel.renew();
}

void Upkeep::drop_stale_timers() {
  parts_.wheel.drop_stale([this](uint64_t item, WheelTick tick) {
    const Table* const t = table_of_item(parts_, item);
    return t == nullptr || !t->is_armed_for(item_start(item), tick);
  });
}

bool Upkeep::expire_slice(int64_t deadline_us) {
  constexpr size_t kFiresPerBatch = 16;  // wheel items between two looks at the clock
  if (!active_expire_ || keyspace_.expiry_paused()) return false;
  drop_needless_items();
  const auto fire = [this](uint64_t item, WheelTick tick) {
    Table* const t = table_of_item(parts_, item);
    if (t == nullptr) return;
    t->fire(item_start(item), tick, keyspace_.now_ms(), [&](Position position, Found found) {
      const Key key(found->key(), position);
      if (!keyspace_.reader(t->db()).is_expired(*found.entry))
        return keyspace_.reap_members(*t, key, found);
      keyspace_.drop(*t, key, found, Event::kExpired);
      return false;
    });
  };
  while (parts_.wheel.advance(keyspace_.now_ms(), kFiresPerBatch, fire) == kFiresPerBatch) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

void Upkeep::expire_key(const Key& key) {
  for (int db = 0; db < keyspace_.databases(); db++) {
    Found found = keyspace_.peek(db, key);
    while (found && found->next_member_deadline_ms() < keyspace_.now_ms()) {
      if (!keyspace_.reap_members(*keyspace_.table(db), key, found)) break;
    }
  }
}

void Upkeep::remove_expired_keys(int64_t budget_us) {
  if (next_expiry_ms() <= keyspace_.now_ms()) expire_slice(monotonic_clock_us() + budget_us);
}

int64_t Upkeep::next_expiry_ms() const {
  return active_expire_ ? parts_.wheel.next_ms() : INT64_MAX;
}

// The pauses in expiry_pauses_ need no timer, because only a holder of the shard can end them. A
// pause by pause_expiry() ends by itself, so deadlines are still watched during it.
int64_t Upkeep::watch_deadlines(WorkFlag* flag) {
  const bool expires = flag != nullptr && active_expire_ && keyspace_.expiry_pauses_ == 0;
  const int64_t expiry_ms = expires ? parts_.wheel.next_ms() : INT64_MAX;
  parts_.wheel.report_item_before(expires ? parts_.wheel.tick_of(expiry_ms) : 0, flag);
  const bool backs_off = parts_.defrag.backoff().is_on() || parts_.value_defrag.backoff().is_on();
  return backs_off ? std::min(expiry_ms, defrag_retry_ms_) : expiry_ms;
}

uint64_t Upkeep::changes() const {
  const KeyspaceStats& stats = keyspace_.stats();
  return stats.dirty.get() + stats.expired.get() + stats.evicted.get();
}

bool Upkeep::free_slice(int64_t deadline_us) {
  while (free_piece()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

bool Upkeep::free_piece() {
  return parts_.retired.free_step() || parts_.entries.heap().free_step();
}

// A database without keys has no table.
bool Upkeep::shrink_slice(int64_t deadline_us) {
  for (int db = 0; db < keyspace_.databases(); db++) {
    if (keyspace_.table(db) != nullptr && keyspace_.table(db)->keys() == 0)
      keyspace_.retire_table(db);
    while (keyspace_.table(db) != nullptr && keyspace_.table(db)->shrink_step()) {
      if (monotonic_clock_us() >= deadline_us) return true;
    }
  }
  return false;
}

// A round may have failed because keys changed during it. So one more follows the last change.
void Upkeep::shorten_defrag_backoff() {
  constexpr int64_t kDefragRetryMs = 60'000;
  const auto backoffs = {&parts_.defrag.backoff(), &parts_.value_defrag.backoff()};
  if (const uint64_t now = changes(); std::exchange(defrag_changes_, now) != now) {
    defrag_retry_ms_ = keyspace_.now_ms() + kDefragRetryMs;
    for (DefragBackoff* backoff : backoffs) backoff->shorten();
  } else if (keyspace_.now_ms() >= defrag_retry_ms_) {
    defrag_retry_ms_ = INT64_MAX;
    for (DefragBackoff* backoff : backoffs) backoff->set(0);
  }
}

bool Upkeep::defragment(const DefragLimits& limits, int64_t budget_us) {
  shorten_defrag_backoff();
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  const auto run = [&](auto& defrag) {
    bool more = defrag.due(limits);
    if (more) keyspace_.last_found_.found = {};  // defragmentation may move the cached entry
    while (more && monotonic_clock_us() < deadline_us) {
      defrag.step(limits);
      more = defrag.due(limits);
    }
    return more;
  };
  const bool more = run(parts_.defrag) || run(parts_.value_defrag);
  keyspace_.stats().pool_used.set(keyspace_.pool().used_bytes());
  keyspace_.stats().pool_committed.set(keyspace_.pool().committed_bytes());
  return more;
}

DefragCounts& Upkeep::defrag_counts() const { return parts_.defrag.counts(); }

}  // namespace cobnut
