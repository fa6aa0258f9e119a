#include "cluster/slot_migration/migration_status.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

int64_t unix_seconds() { return wall_clock_ms() / 1000; }

std::string title_of(const MigrationStats& migration) {
  constexpr size_t kSlotsShown = 200;  // bytes
  return "Migration " + migration.name + " of slots " + printable(migration.slots, kSlotsShown) +
         (migration.is_import ? " from " + migration.source : " to " + migration.target);
}

}  // namespace

MigrationStatus::Entry* MigrationStatus::find(const std::string& name) {
  const auto found =
      std::ranges::find_if(active_, [&](const Entry& entry) { return entry.stats.name == name; });
  return found == active_.end() ? nullptr : &*found;
}

Status MigrationStatus::fits(const Entry& entry) const {
  if (active_.size() >= kActiveMax)
    return Error{formatted("A node takes part in at most {} moves at once", kActiveMax)};
  for (const Entry& other : active_) {
    if (other.stats.name == entry.stats.name) return Error{"A move has this name already"};
    const SlotSet both = other.slots & entry.slots;
    if (other.stats.is_import != entry.stats.is_import || both.none()) continue;
    if (entry.stats.is_import)
      return Error{"Slot is already being imported on the target by a different migration"};
    return Error{formatted("I am already migrating slot {}.", ranges_of(both)[0].first)};
  }
  return Ok{};
}

Status MigrationStatus::has_room_for(const Entry& entry) const {
  const MutexLock lock(mutex_);
  return fits(entry);
}

Status MigrationStatus::add(const std::vector<Entry>& entries) {
  const MutexLock lock(mutex_);
  const size_t before = active_.size();
  for (const Entry& entry : entries) {
    if (Status room = fits(entry); !room.ok()) {
      active_.resize(before);
      return room;
    }
    MigrationStats& stats = active_.emplace_back(entry).stats;
    stats.slots = ranges_text(entry.slots);
    stats.created_s = stats.updated_s = stats.acknowledged_s = unix_seconds();
  }
  return Ok{};
}

void MigrationStatus::set_state(const std::string& name, Bytes state) {
  const MutexLock lock(mutex_);
  Entry* const entry = find(name);
  if (entry == nullptr) return;
  entry->stats.state = state;
  entry->stats.updated_s = unix_seconds();
}

void MigrationStatus::acknowledge(const std::string& name) {
  const MutexLock lock(mutex_);
  if (Entry* const entry = find(name)) entry->stats.acknowledged_s = unix_seconds();
}

void MigrationStatus::end(const std::string& name, MigrationStats::End end,
                          const std::string& message) {
  using enum MigrationStats::End;
  MutexLock lock(mutex_);
  Entry* const entry = find(name);
  if (entry == nullptr) return;
  MigrationStats stats = std::move(entry->stats);
  active_.erase(active_.begin() + (entry - active_.data()));
  stats.end = end;
  stats.state = end == kSuccess ? "success" : end == kFailed ? "failed" : "cancelled";
  stats.message = message;
  stats.updated_s = unix_seconds();
  ended_.push_front(stats);
  if (ended_.size() > kEndedMax) ended_.pop_back();
  lock.unlock();
  if (end == kFailed) return log::warning("cluster", "{} has failed: {}", title_of(stats), message);
  log::info("cluster", "{} {}", title_of(stats), end == kSuccess ? "is complete" : "was cancelled");
}

bool MigrationStatus::cancel_exports() {
  const MutexLock lock(mutex_);
  bool has_some = false;
  for (Entry& entry : active_) {
    if (!entry.stats.is_import) has_some = entry.is_cancelled = true;
  }
  return has_some;
}

bool MigrationStatus::take_cancel(const std::string& name) {
  const MutexLock lock(mutex_);
  Entry* const entry = find(name);
  return entry != nullptr && std::exchange(entry->is_cancelled, false);
}

size_t MigrationStatus::active() const {
  const MutexLock lock(mutex_);
  return active_.size();
}

std::optional<MigrationStats> MigrationStatus::last_export() const {
  const MutexLock lock(mutex_);
  const auto last = std::ranges::find(ended_, false, &MigrationStats::is_import);
  return last == ended_.end() ? std::nullopt : std::optional(*last);
}

std::vector<MigrationStats> MigrationStatus::all() const {
  const MutexLock lock(mutex_);
  std::vector<MigrationStats> migrations;
  migrations.reserve(active_.size() + ended_.size());
  for (auto at = active_.rbegin(); at != active_.rend(); ++at) migrations.push_back(at->stats);
  migrations.insert(migrations.end(), ended_.begin(), ended_.end());
  return migrations;
}

}  // namespace cobnut::cluster
