#include "cluster/slot_migration/migration_status.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

int64_t unix_seconds() { return wall_clock_ms() / 1000; }

std::string title_of(const MigrationStats& move) {
  constexpr size_t kSlotsShown = 200;  // bytes
  return "Move " + move.name + " of slots " + printable(move.slots, kSlotsShown) +
         (move.is_import ? " from " + move.source : " to " + move.target);
}

}  // namespace

MoveBoard::Entry* MoveBoard::find(const std::string& name) {
  const auto found =
      std::ranges::find_if(active_, [&](const Entry& entry) { return entry.facts.name == name; });
  return found == active_.end() ? nullptr : &*found;
}

Status MoveBoard::fits(const Entry& entry) const {
  if (active_.size() >= kActiveMax)
    return Error{"A node takes part in at most " + std::to_string(kActiveMax) + " moves at once"};
  for (const Entry& other : active_) {
    if (other.facts.name == entry.facts.name) return Error{"A move has this name already"};
    const SlotSet both = other.slots & entry.slots;
    if (other.facts.is_import != entry.facts.is_import || both.none()) continue;
    if (entry.facts.is_import)
      return Error{"Slot is already being imported on the target by a different migration"};
    return Error{"I am already migrating slot " + std::to_string(ranges_of(both)[0].first) + "."};
  }
  return Ok{};
}

Status MoveBoard::has_room_for(const Entry& entry) const {
  const MutexLock lock(mutex_);
  return fits(entry);
}

Status MoveBoard::add(const std::vector<Entry>& entries) {
  const MutexLock lock(mutex_);
  const size_t before = active_.size();
  for (const Entry& entry : entries) {
    if (Status room = fits(entry); !room.ok()) {
      active_.resize(before);
      return room;
    }
    MigrationStats& facts = active_.emplace_back(entry).facts;
    facts.slots = ranges_text(entry.slots);
    facts.created_s = facts.updated_s = facts.acknowledged_s = unix_seconds();
  }
  return Ok{};
}

void MoveBoard::set_state(const std::string& name, Bytes state) {
  const MutexLock lock(mutex_);
  Entry* const entry = find(name);
  if (entry == nullptr) return;
  entry->facts.state = state;
  entry->facts.updated_s = unix_seconds();
}

void MoveBoard::acknowledge(const std::string& name) {
  const MutexLock lock(mutex_);
  if (Entry* const entry = find(name)) entry->facts.acknowledged_s = unix_seconds();
}

void MoveBoard::end(const std::string& name, MigrationStats::End end, const std::string& message) {
  using enum MigrationStats::End;
  MutexLock lock(mutex_);
  Entry* const entry = find(name);
  if (entry == nullptr) return;
  MigrationStats facts = std::move(entry->facts);
  active_.erase(active_.begin() + (entry - active_.data()));
  facts.end = end;
  facts.state = end == kSuccess ? "success" : end == kFailed ? "failed" : "cancelled";
  facts.message = message;
  facts.updated_s = unix_seconds();
  ended_.push_front(facts);
  if (ended_.size() > kEndedMax) ended_.pop_back();
  lock.unlock();
  if (end == kFailed)
    return log::warning("cluster", "%s has failed: %s", title_of(facts).c_str(), message.c_str());
  log::info("cluster", "%s %s", title_of(facts).c_str(),
            end == kSuccess ? "is complete" : "was cancelled");
}

bool MoveBoard::cancel_exports() {
  const MutexLock lock(mutex_);
  bool has_some = false;
  for (Entry& entry : active_) {
    if (!entry.facts.is_import) has_some = entry.is_cancelled = true;
  }
  return has_some;
}

bool MoveBoard::take_cancel(const std::string& name) {
  const MutexLock lock(mutex_);
  Entry* const entry = find(name);
  return entry != nullptr && std::exchange(entry->is_cancelled, false);
}

size_t MoveBoard::active() const {
  const MutexLock lock(mutex_);
  return active_.size();
}

std::optional<MigrationStats> MoveBoard::last_export() const {
  const MutexLock lock(mutex_);
  const auto last = std::ranges::find(ended_, false, &MigrationStats::is_import);
  return last == ended_.end() ? std::nullopt : std::optional(*last);
}

std::vector<MigrationStats> MoveBoard::all() const {
  const MutexLock lock(mutex_);
  std::vector<MigrationStats> moves;
  moves.reserve(active_.size() + ended_.size());
  for (auto at = active_.rbegin(); at != active_.rend(); ++at) moves.push_back(at->facts);
  moves.insert(moves.end(), ended_.begin(), ended_.end());
  return moves;
}

}  // namespace cobnut::cluster
