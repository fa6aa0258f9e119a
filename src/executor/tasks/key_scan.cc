#include "executor/tasks/key_scan.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "tier/value_load.h"

namespace cobnut {

Status KeyScan::run_slice(const Visit& visit) {
  ASSERT(!is_done());
  DEBUG_ASSERT(shards_[shard_]->lock.held());
  Shard& shard = *shards_[shard_];
  if (!walk_ || (plan_.restarts_after_swap && walk_->has_met_swap())) begin_shard(shard);
  const int64_t deadline_us = monotonic_clock_us() + plan_.slice_us;
  do {
    if (!chosen_.empty()) {
      Result<Next> next = visit_next(shard.keyspace, visit);
      RETURN_IF_ERROR(next);
      if (*next != Next::kRetry) pop_key();
      is_stopped_ = *next == Next::kStop;
      if (*next != Next::kKey) break;
    } else if (!choose_keys(shard.keyspace)) {
      walk_.reset();
      shard_++;
      break;
    }
  } while (monotonic_clock_us() < deadline_us);
  return Ok{};
}

void KeyScan::begin_shard(Shard& shard) {
  if (plan_.before_shard) plan_.before_shard(shard);
  walk_.emplace(shard.keyspace, plan_.expired, plan_.first_db, plan_.end_db);
  chosen_.clear();
}

// False: the shard has no more keys.
bool KeyScan::choose_keys(const Keyspace& keyspace) {
  const auto choose = [this](Bytes key, const Entry& entry) {
    if (has_type(&entry) && plan_.chooses(walk_->db(), key, entry)) chosen_.emplace_back(key);
  };
  if (!plan_.positions)
    return walk_->step([&](Found found) { choose(found->key(), *found.entry); });
  const std::vector<Position>& positions = *plan_.positions;
  const size_t first = next_position_;
  const size_t end = std::min(first + ReadAhead::kReadsMax, positions.size());
  while (next_position_ < end && shards_.index_of(positions[next_position_]) == shard_)
    keyspace.reader(plan_.first_db).for_each_at(positions[next_position_++], choose);
  return next_position_ > first;
}

bool KeyScan::has_type(const Entry* entry) const {
  return entry != nullptr && (!plan_.type || entry->type() == *plan_.type);
}

// The MaterializedEntry keeps the loaded value, so the TierGate of a request that the visit runs
// finds it.
Result<KeyScan::Next> KeyScan::visit_next(Keyspace& keyspace, const Visit& visit) {
  const int db = walk_->db();
  const Key key(chosen_.back());
  const Entry* const entry = plan_.expired == SlicedWalk::Expired::kSkipped
                                 ? keyspace.peek(db, key).entry
                                 : keyspace.reader(db).with_expired().find(key);
  if (!has_type(entry)) return Next::kKey;
  if (!entry->is_cold() || !plan_.needs_value(*entry))
    return visit({db, key, *entry, keyspace.now_ms()});
  if (plan_.reads_ahead && !has_read_ahead_ && !is_loaded(*entry)) {
    read_ahead(keyspace);
    return Next::kRetry;
  }
  const MaterializedEntry whole(keyspace, *entry);
  if (whole) return visit({db, key, *whole, keyspace.now_ms()});

  const UnreadableValue unread(key.bytes, whole.fault());
  if (plan_.on_fault == OnFault::kEvictOrFail && unread.evict(keyspace, db)) return Next::kKey;
  has_read_ahead_ = false;
  loaded_.clear();
  if (plan_.on_fault != OnFault::kFailWithoutName) return Error{unread.error()};
  return Error{std::string(tier::error_of(whole.fault()))};
}

void KeyScan::pop_key() {
  chosen_.pop_back();
  has_read_ahead_ = false;
  if (chosen_.empty()) loaded_.clear();
  if (plan_.after_key) plan_.after_key();
}

// A value may have been demoted since the last read_ahead(), often to make room for a visited one.
bool KeyScan::is_loaded(const Entry& stub) const {
  return std::ranges::any_of(loaded_, [&](const auto& load) { return load->is_of(stub.stub()); });
}

// It runs at most once for a key, so a value that keeps moving cannot stop the scan.
void KeyScan::read_ahead(const Keyspace& keyspace) {
  const KeyReader reader = keyspace.reader(walk_->db()).with_expired();
  for (auto name = chosen_.rbegin(); name != chosen_.rend() && !reads_.is_full(); ++name) {
    const Entry* const entry = reader.find(Key(*name));
    if (has_type(entry) && plan_.needs_value(*entry)) reads_.add(keyspace, *entry);
  }
  loaded_ = reads_.group()->loads();
  has_read_ahead_ = true;
}

}  // namespace cobnut
