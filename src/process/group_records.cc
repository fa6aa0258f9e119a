#include "process/group_records.h"

#include "command/effects.h"

namespace cobnut {

std::string GroupRecords::get(Bytes name) const {
  const MutexLock lock(mutex_);
  const auto found = records_.find(name);
  return found == records_.end() ? std::string() : found->second;
}

GroupRecords::All GroupRecords::all(Bytes prefix) const {
  const MutexLock lock(mutex_);
  All found;
  for (auto at = records_.lower_bound(prefix); at != records_.end(); ++at) {
    if (!at->first.starts_with(prefix)) break;
    found.insert(*at);
  }
  return found;
}

bool GroupRecords::set(Effects* effects, Bytes name, Bytes value) {
  const MutexLock lock(mutex_);
  records_.erase(std::string(name));
  if (records_.size() >= kRecordsMax) return value.empty();
  if (!value.empty()) records_.emplace(name, value);
  changes_.fetch_add(1);
  if (effects != nullptr) effects->write_without_key({kCommand, name, value});
  return true;
}

void GroupRecords::clear() {
  const MutexLock lock(mutex_);
  records_.clear();
  clears_.fetch_add(1);
  changes_.fetch_add(1);
}

}  // namespace cobnut
