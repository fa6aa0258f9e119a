#include "keyspace/sliced_walk.h"

namespace cobnut {

SlicedWalk::SlicedWalk(Keyspace& keyspace, Expired expired, int first_db, int end_db)
    : keyspace_(keyspace),
      expired_(expired),
      end_db_(end_db),
      swaps_(keyspace.swaps()),
      db_(first_db) {}

bool SlicedWalk::step(const std::function<void(Found)>& visit) {
  for (; db_ < end_db_; db_++, from_ = first_position()) {
    if (!from_ || keyspace_.size(db_) == 0) continue;
    const KeyReader reader = keyspace_.reader(db_);
    const Position next = keyspace_.visit_segment(db_, *from_, [&](Found found) {
      if (expired_ == Expired::kVisited || !reader.is_expired(*found.entry)) visit(found);
    });
    from_ = next == 0 ? std::nullopt : std::optional(next);
    return true;
  }
  return false;
}

}  // namespace cobnut
