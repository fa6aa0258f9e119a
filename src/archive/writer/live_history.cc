#include "archive/writer/live_history.h"

#include "base/log.h"
#include "base/quoting.h"
#include "base/text.h"
#include "persist/aof/aof_manager.h"
#include "server_state/cluster.h"
#include "server_state/failover_group.h"

namespace cobnut::archive {
namespace {

constexpr Bytes kLineageRecord = "archive-history";
constexpr size_t kAncestorsMax = 64;

std::string shard_of(const Server& server) {
  return server.cluster.shows_slots() ? server.cluster.cluster->view()->myself().group_id : "";
}

std::string slots_of(const Server& server) {
  std::string text;
  if (!server.cluster.shows_slots()) return text;
  const auto view = server.cluster.cluster->view();
  for (const auto [first, last] : view->myself().slots) {
    text += (text.empty() ? "" : ",") + std::to_string(first);
    if (last != first) text += "-" + std::to_string(last);
  }
  return text;
}

// At its limit, the list loses the state that has lasted shortest.
void add_slot_change(std::vector<SlotChange>& changes, SlotChange change) {
  changes.push_back(std::move(change));
  if (changes.size() <= History::kSlotChangesMax) return;
  const auto duration = [](auto at) { return at[1].time_ms - at[0].time_ms; };
  auto shortest = changes.begin() + 1;
  for (auto at = shortest; at + 1 != changes.end(); ++at) {
    if (duration(at) < duration(shortest)) shortest = at;
  }
  changes.erase(shortest);
}

}  // namespace

bool leads(const Server& server) {
  const ClusterState& bus = server.cluster;
  if (server.replication.is_replica.load()) return false;
  if (bus.group != nullptr) return bus.group->view()->is_master();
  if (!bus.has_bus()) return true;
  const auto view = bus.cluster->view();
  return !bus.is_down.load() && (!view->myself().slots.empty() || !view->open_slots.empty());
}

LiveHistory::LiveHistory(Server& server, aof::AofManager& log)
    : server_(server),
      log_(log),
      role_epoch_(server.replication.role_epoch.load()),
      name_(new_history_name(wall_clock_ms())),
      shard_(shard_of(server)) {}

void LiveHistory::begin(aof::ChangeFeed& feed) {
  if (server_.lifecycle.phase() > Phase::kServing) return end(EndReason::kStopped);
  if (server_.replication.is_replica.load()) return end(EndReason::kDemoted);
  if (!server_.aof.on.load() || update().end_reason != EndReason::kOpen)
    return end(EndReason::kBroken);
  auto names = split_quoted(server_.group_records.get(kLineageRecord)).value_or(ancestors());
  std::erase_if(names, [](const std::string& each) { return !is_history_name(each); });
  if (names.size() > kAncestorsMax) names.erase(names.begin() + kAncestorsMax - 1, names.end() - 1);
  std::string lineage = name_;
  for (const std::string& each : names) lineage += " " + each;
  feed.write_group_record(kLineageRecord, lineage);
  const MutexLock lock(mutex_);
  ancestors_ = std::move(names);
  ask_for_base();
}

LiveHistory::State LiveHistory::update() {
  const MutexLock lock(mutex_);
  advance();
  return state_;
}

void LiveHistory::end(EndReason end_reason) {
  const MutexLock lock(mutex_);
  advance();
  if (state_.end_reason == EndReason::kOpen) state_.end_reason = end_reason;
  tail_->note_break();
}

// The role is read last, so that `now` can have nothing of a later one. Under load the newest point
// is never acknowledged yet, but that of the call before is.
void LiveHistory::advance() {
  if (state_.end_reason != EndReason::kOpen) return;
  const Timestamp time = timestamp_now(monotonic_clock_ms());
  Point now{tail_->written(), time, slots_of(server_)};
  if (server_.replication.role_epoch.load() != role_epoch_ || shard_of(server_) != shard_) {
    state_.end_reason = EndReason::kBroken;
    return tail_->note_break();
  }
  if (slot_changes_.empty() ? !shard_.empty() : slot_changes_.back().slots != now.slots)
    add_slot_change(slot_changes_, {time.unix_ms, now.slots});
  if (tail_->is_broken()) {
    state_.end_reason = EndReason::kBroken;
    now = {tail_->written(), waiting_.time, waiting_.slots};
  }
  for (const Point* point : {&waiting_, &now}) {
    const BackupState::Fate fate = server_.backups.fate_of(point->end.changed);
    if (fate == BackupState::Fate::kWaits && point == &waiting_) return;
    if (fate == BackupState::Fate::kLeaves || fate == BackupState::Fate::kUnbacked)
      state_.acknowledged = *point;
  }
  waiting_ = std::move(now);
}

std::vector<std::string> LiveHistory::ancestors() const {
  const MutexLock lock(mutex_);
  return ancestors_;
}

std::vector<SlotChange> LiveHistory::slot_changes() const {
  const MutexLock lock(mutex_);
  return slot_changes_;
}

void LiveHistory::ask_for_base() { log_.cut(tail_); }

void LiveHistory::ask_for_rewrite() {
  if (server_.aof.on.load()) log_.begin_compaction();
}

bool LiveHistory::is_synced(const aof::LogEnd& end) {
  if (server_.aof.durable.load() >= end.position) return true;
  log_.sync_soon();
  return false;
}

void LiveHistory::note_other_master(const std::string& server) {
  if (!server_.leads(monotonic_clock_ms()) || update().end_reason != EndReason::kOpen) return;
  log::warning("archive",
               "the server %s has also written to archive-url, so a restore may ask for --history",
               printable(server).c_str());
  has_other_master_.store(true);
}

void LiveHistory::note_archived(const Point& point) {
  const MutexLock lock(mutex_);
  archived_ = point;
}

std::optional<LiveHistory::Point> LiveHistory::archived() const {
  const MutexLock lock(mutex_);
  return archived_;
}

bool LiveHistory::has_archived_all() const {
  const std::optional<Point> point = archived();
  return point && point->end.changed >= tail_->written().changed && !tail_->is_broken() &&
         point->slots == slots_of(server_);
}

}  // namespace cobnut::archive
