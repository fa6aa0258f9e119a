#include "executor/mirror/shard_marks.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace cobnut {

Knowledge ShardMarks::knowledge_of(const Key& key, bool is_present) const {
  if (resets_ != progress_.resets()) return Knowledge::kUnknown;
  const auto found = marks_.empty() ? marks_.end() : marks_.find(key.bytes);
  if (found != marks_.end()) return is_present ? found->second.knowledge : Knowledge::kUnknown;
  const bool is_known =
      is_present ? is_compared_ || compared_early_.contains(key.position) : progress_.is_scanned();
  return is_known ? Knowledge::kKnown : Knowledge::kUnknown;
}

void ShardMarks::catch_up() {
  if (resets_ == progress_.resets()) return;
  const MirrorProgress now = progress_.now();
  resets_ = now.resets;
  if (std::exchange(starts_, now.starts) != now.starts) marks_ = decltype(marks_)();
  for (auto& [name, mark] : marks_) mark.knowledge = Knowledge::kUnknown;
  is_compared_ = false;
  compared_early_ = decltype(compared_early_)();
}

// A key that waits in the queue needs no second place, since its load has not begun.
bool ShardMarks::add(Bytes key, Knowledge knowledge) {
  ASSERT(knowledge != Knowledge::kKnown);
  auto found = marks_.find(key);
  const bool is_new = found == marks_.end();
  if ((is_new || !found->second.is_queued) && !progress_.enqueue(key, is_new)) return false;
  if (is_new) found = marks_.emplace(key, Mark{knowledge}).first;
  found->second.knowledge = std::max(found->second.knowledge, knowledge);
  found->second.is_queued = true;
  return true;
}

// The mirror's thread may start over without this shard, just after the caller has seen the mark.
void ShardMarks::set_misleading(Bytes key, bool is_misleading) {
  const auto found = marks_.find(key);
  if (found == marks_.end()) return progress_.note_gap();
  found->second.is_misleading = is_misleading;
}

bool ShardMarks::is_misleading(Bytes key) const {
  const auto found = marks_.find(key);
  return found != marks_.end() && found->second.is_misleading;
}

void ShardMarks::note_loaded(const Key& key) {
  marks_.erase(std::string(key.bytes));
  if (is_compared_) return;
  if (compared_early_.size() > compared_early_max_) compared_early_.clear();
  compared_early_.insert(key.position);
}

void ShardMarks::note_compared(uint64_t resets) {
  if (resets_ != resets) return;
  is_compared_ = true;
  compared_early_ = decltype(compared_early_)();
}

bool ShardMarks::begin_load(Bytes key) {
  const auto found = marks_.find(key);
  if (found == marks_.end()) return false;
  found->second.is_queued = false;
  found->second.is_loading = true;
  return true;
}

bool ShardMarks::awaits_load(Bytes key) const {
  const auto found = marks_.find(key);
  return found != marks_.end() && found->second.is_loading;
}

void ShardMarks::end_load(Bytes key) {
  const auto found = marks_.find(key);
  if (found == marks_.end()) return;
  if (!found->second.is_queued) return void(marks_.erase(found));
  found->second = {.knowledge = Knowledge::kReported, .is_queued = true};
}

ShardMarks::Failure ShardMarks::fail_load(Bytes key) {
  const auto found = marks_.find(key);
  if (found == marks_.end()) return Failure::kFirst;
  Mark& mark = found->second;
  mark.knowledge = Knowledge::kUnknown;
  const bool has_failed = std::exchange(mark.has_failed, true);
  if (std::exchange(mark.is_misleading, false)) return Failure::kOfMisleadingKey;
  return has_failed ? Failure::kRepeated : Failure::kFirst;
}

}  // namespace cobnut
