#include "store/table_columns.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

namespace cobnut::store {

bool TableColumns::lacks(Bytes field) const {
  const MutexLock lock(mutex_);
  return names_ && !names_->contains(field);
}

std::optional<std::vector<std::string>> TableColumns::since(int64_t loaded_ms) const {
  std::vector<std::string> added;
  if (loaded_ms > last_added_ms_.load()) return added;
  const MutexLock lock(mutex_);
  if (!names_) return std::nullopt;
  for (const auto& [name, added_ms] : added_ms_) {
    if (added_ms >= loaded_ms) added.push_back(name);
  }
  return added;
}

// If a column vanishes while another appears, it may have been renamed, so it does not count as
// dropped. Writes to a dropped column are discarded, but writes to a renamed one must fail visibly.
bool TableColumns::set(const std::vector<std::string>& names) {
  constexpr size_t kDroppedMax = 1600;  // as many columns as a table of PostgreSQL can have
  Names now(names.begin(), names.end());
  const MutexLock lock(mutex_);
  if (names_ == now) return false;
  if (dropped_.size() > kDroppedMax) dropped_.clear();
  if (names_ && std::ranges::includes(*names_, now))
    std::ranges::set_difference(*names_, now, std::inserter(dropped_, dropped_.end()));
  std::erase_if(dropped_, [&](const std::string& name) { return now.contains(name); });
  unlogged_drops_ = dropped_;
  std::erase_if(added_ms_, [&](const auto& named) { return !now.contains(named.first); });
  const int64_t now_ms = names_ ? monotonic_clock_ms() : RowOrigin::kUnknown;
  for (const std::string& name : now) {
    if (added_ms_.emplace(name, now_ms).second) last_added_ms_.store(now_ms);
  }
  count_.store(now.size());
  names_ = std::move(now);
  return true;
}

std::shared_ptr<const RowChange> TableColumns::without_dropped(const RowChange& change) const {
  const MutexLock lock(mutex_);
  if (dropped_.empty() || change.row.kind != StoreRow::Kind::kHash) return nullptr;
  RowChange rest = change;
  rest.row.texts.clear();
  for (size_t i = 0; i < change.row.texts.size(); i += 2) {
    const auto field = change.row.texts.begin() + static_cast<ptrdiff_t>(i);
    if (!dropped_.contains(*field)) rest.row.texts.insert(rest.row.texts.end(), field, field + 2);
  }
  if (rest.row.texts.size() == change.row.texts.size()) return nullptr;
  for (const std::string& name : dropped_) {
    if (rest.fields.erase(name) == 0 || unlogged_drops_.erase(name) == 0) continue;
    log::warning("store", "the column '{}' was dropped, so waiting writes are sent without it",
                 printable(name));
  }
  return std::make_shared<const RowChange>(std::move(rest));
}

}  // namespace cobnut::store
