#include "store/follow/drop_schedule.h"

#include <utility>

namespace cobnut::store {

void DropSchedule::add(Bytes key, Times times) {
  if (has_overflowed()) return;
  if (drops_.size() == kKeysMax || name_bytes_ + key.size() > kNameBytesMax) {
    lost_as_of_ms_ = times.as_of_ms;
    return;
  }
  drops_.push_back({std::string(key), times});
  name_bytes_ += key.size();
}

void DropSchedule::add_once(Bytes key, Times times) {
  if (names_.contains(key)) return;
  add(key, times);
  if (!has_overflowed()) names_.insert(drops_.back().key);
}

std::optional<std::string> DropSchedule::take_due(int64_t now_ms) {
  if (now_ms < next_due_ms()) return std::nullopt;
  if (!names_.empty()) names_.erase(drops_.front().key);
  std::string key = std::move(drops_.front().key);
  drops_.pop_front();
  name_bytes_ -= key.size();
  return key;
}

int64_t DropSchedule::as_of_ms() const {
  return drops_.empty() ? lost_as_of_ms_ : drops_.front().times.as_of_ms;
}

}  // namespace cobnut::store
