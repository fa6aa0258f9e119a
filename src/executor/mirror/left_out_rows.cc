#include "executor/mirror/left_out_rows.h"

#include <utility>

#include "base/text.h"

namespace cobnut {

bool LeftOutRows::note_refused(Bytes key, std::string cause) {
  erase(key);
  const MutexLock lock(mutex_);
  if (refused_.size() == kKeysMax) return false;
  refused_.emplace(key, std::move(cause));
  has_keys_.store(true);
  return true;
}

bool LeftOutRows::is_refused(Bytes key) const {
  if (!has_keys_.load()) return false;
  const MutexLock lock(mutex_);
  return refused_.contains(key);
}

void LeftOutRows::note_empty(Bytes key) {
  erase(key);
  const MutexLock lock(mutex_);
  if (empty_.size() < kKeysMax) empty_.emplace(key, "its row has only NULLs");
  has_keys_.store(true);
}

void LeftOutRows::note_keyless(uint64_t rows, std::string example) {
  const MutexLock lock(mutex_);
  keyless_ = rows;
  keyless_example_ = std::move(example);
}

void LeftOutRows::erase(Bytes key) {
  if (!has_keys_.load()) return;
  const MutexLock lock(mutex_);
  for (Causes* const causes : {&refused_, &empty_}) {
    if (const auto found = causes->find(key); found != causes->end()) causes->erase(found);
  }
  has_keys_.store(!refused_.empty() || !empty_.empty());
}

std::vector<std::string> LeftOutRows::keys() const {
  std::vector<std::string> names;
  const MutexLock lock(mutex_);
  for (const auto& [name, cause] : refused_) names.push_back(name);
  for (const auto& [name, cause] : empty_) names.push_back(name);
  return names;
}

uint64_t LeftOutRows::count() const {
  const MutexLock lock(mutex_);
  return refused_.size() + empty_.size() + keyless_;
}

std::string LeftOutRows::example() const {
  constexpr size_t kShownBytes = 200;
  const MutexLock lock(mutex_);
  if (refused_.empty() && keyless_ > 0)
    return "the row " + printable(keyless_example_, kShownBytes) + " has no usable key";
  const Causes& causes = refused_.empty() ? empty_ : refused_;
  if (causes.empty()) return {};
  return "key '" + printable(causes.begin()->first, kShownBytes) + "': " + causes.begin()->second;
}

}  // namespace cobnut
