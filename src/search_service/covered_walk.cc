#include "search_service/covered_walk.h"

#include "base/clock.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"

namespace cobnut::search_service {

// Keys that have expired are visited too. A replica keeps them, and its clock may go back.
Status CoveredWalk::run_slice(Shard& shard, const Visit& visit) {
  Keyspace& keyspace = shard.keyspace;
  if (!walk_) walk_.emplace(keyspace, SlicedWalk::Expired::kVisited, 0, 1);
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  do {
    Result<bool> goes_on = chosen_.empty() ? choose_next() : visit_next(keyspace, visit);
    if (!goes_on.ok()) return Error{goes_on.error()};
    if (!*goes_on) break;
  } while (monotonic_clock_us() < deadline_us);
  return Ok{};
}

void CoveredWalk::restart() {
  shard_ = 0;
  walk_.reset();
  chosen_.clear();
}

bool CoveredWalk::has_indexed_type(const Entry& entry) const {
  return entry.type() == (definition_.on == search::KeyType::kHash ? Type::kHash : Type::kJson);
}

// False: the shard has no more keys.
bool CoveredWalk::choose_next() {
  const auto choose = [this](Found found) {
    if (has_indexed_type(*found.entry) && definition_.covers(found->key()))
      chosen_.add(found->key());
  };
  if (walk_->step(choose)) return true;
  walk_.reset();
  shard_++;
  return false;
}

// False: the slice ends here.
Result<bool> CoveredWalk::visit_next(Keyspace& keyspace, const Visit& visit) {
  const auto is_wanted = [this](const Entry& entry) { return has_indexed_type(entry); };
  if (reads_ == ColdReads::kAhead && chosen_.look_ahead(keyspace, 0, is_wanted)) return false;
  const Key key = chosen_.next();
  const Entry* const entry = keyspace.reader(0).with_expired().find(key);
  bool goes_on = true;
  if (entry != nullptr && is_wanted(*entry)) {
    if (const MaterializedEntry whole(keyspace, *entry); whole) {
      goes_on = visit({key, *whole, keyspace.now_ms()});
    } else if (const UnreadableValue unread(key.bytes, whole.fault());
               reads_ == ColdReads::kInPlace) {
      return Error{unread.error()};
    } else if (!unread.evict(keyspace, 0)) {
      chosen_.look_again();
      return Error{unread.error()};
    }
  }
  chosen_.pop();
  return goes_on;
}

}  // namespace cobnut::search_service
