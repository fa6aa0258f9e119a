#include "indexing/covered_walk.h"

#include "base/clock.h"

namespace cobnut::indexing {

// Keys that have expired are visited too. A replica keeps them, and its clock may go back.
void CoveredWalk::run_slice(Shard& shard, const Visit& visit) {
  Keyspace& keyspace = shard.keyspace;
  if (!walk_) walk_.emplace(keyspace, SlicedWalk::Expired::kVisited, 0, 1);
  const Type type = definition_.on == search::KeyType::kHash ? Type::kHash : Type::kJson;
  const auto choose = [&](Found found) {
    if (found->type() == type && definition_.covers(found->key()))
      names_.emplace_back(found->key());
  };
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  bool goes_on = true;
  do {
    if (!names_.empty()) {
      const Key key(names_.back());
      const Entry* const entry = keyspace.reader(0).with_expired().find(key);
      goes_on = entry == nullptr || visit({key, *entry, keyspace.now_ms()});
      names_.pop_back();
    } else if (!walk_->step(choose)) {
      walk_.reset();
      shard_++;
      return;
    }
  } while (goes_on && monotonic_clock_us() < deadline_us);
}

}  // namespace cobnut::indexing
