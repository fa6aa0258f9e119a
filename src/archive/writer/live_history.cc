#include "archive/writer/live_history.h"

#include <algorithm>
#include <utility>

#include "archive/owner/standing.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "persist/aof/aof_manager.h"
#include "server_state/cluster.h"
#include "server_state/failover_group.h"

namespace cobnut::archive {
namespace {

constexpr size_t kAncestorsMax = 64;

std::string shard_of(const Server& server) {
  return server.cluster.shows_slots() ? server.cluster.cluster->view()->myself().replica_set_id
                                      : "";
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

// Returns the histories that the server's data have passed through, the newest first. A list that
// is too long keeps the newest ones and the very first.
std::vector<std::string> ancestors_in_data(Server& server) {
  std::vector<std::string> names = lineage_of(server);
  if (names.size() > kAncestorsMax) names.erase(names.begin() + kAncestorsMax - 1, names.end() - 1);
  return names;
}

// When the list is full, it drops the entry that was valid for the shortest time. The first and the
// last entry always stay.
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

// When the list is full, the two spans that are closest to each other become one.
void add_moving_span(std::vector<MovingSpan>& spans, MovingSpan span) {
  if (!spans.empty() && spans.back().until_ms >= span.after_ms) {
    spans.back().until_ms = std::max(spans.back().until_ms, span.until_ms);
    return;
  }
  spans.push_back(span);
  if (spans.size() <= History::kMovingSpansMax) return;
  const auto pause = [](auto at) { return at[1].after_ms - at[0].until_ms; };
  auto closest = spans.begin();
  for (auto at = closest; at + 1 != spans.end(); ++at) {
    if (pause(at) < pause(closest)) closest = at;
  }
  closest[0].until_ms = closest[1].until_ms;
  spans.erase(closest + 1);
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

bool follows_master(const Server& server) {
  const Replication* const replication = server.replication.replication;
  return replication != nullptr && replication->stats().link == LinkState::kConnected;
}

LiveHistory::LiveHistory(Server& server, aof::AofManager& log, std::shared_ptr<aof::LogTail> tail)
    : server_(server),
      log_(log),
      role_epoch_(server.replication.role_epoch.load()),
      name_(new_history_name(wall_clock_ms())),
      shard_(shard_of(server)),
      tail_(std::move(tail)) {}

std::optional<EndReason> LiveHistory::reason_not_to_begin() {
  if (server_.lifecycle.phase() > Phase::kServing) return EndReason::kStopped;
  if (server_.replication.is_replica.load()) return EndReason::kDemoted;
  if (!server_.aof.on.load() || update().has_ended()) return EndReason::kBroken;
  return std::nullopt;
}

void LiveHistory::begin(aof::ChangeFeed& feed) {
  if (const std::optional<EndReason> reason = reason_not_to_begin()) {
    end(*reason);
    return;
  }
  std::vector<std::string> names = ancestors_in_data(server_);
  std::string lineage = name_;
  for (const std::string& each : names) lineage += " " + each;
  feed.write_replica_set_record(kLineageRecord, lineage);
  const MutexLock lock(mutex_);
  ancestors_ = std::move(names);
  is_named_in_data_ = true;
  ask_for_base();
}

bool LiveHistory::has_begun() const {
  const MutexLock lock(mutex_);
  return is_named_in_data_;
}

std::string LiveHistory::slots() const { return slots_of(server_); }

bool LiveHistory::serves() const { return server_.leads(monotonic_clock_ms()); }

Progress LiveHistory::update() {
  const MutexLock lock(mutex_);
  advance();
  return progress_;
}

void LiveHistory::end(EndReason end_reason) {
  const MutexLock lock(mutex_);
  advance();
  if (!progress_.has_ended()) progress_.end_reason = end_reason;
  tail_->note_break();
}

// The role is read after the end of the log, so that `now` holds no write of a later role.
void LiveHistory::advance() {
  if (progress_.has_ended()) return;
  const Timestamp time = timestamp_now(monotonic_clock_ms());
  Point now{tail_->written(), time, slots_of(server_)};
  if (server_.replication.role_epoch.load() != role_epoch_ || shard_of(server_) != shard_) {
    progress_.end_reason = EndReason::kBroken;
    tail_->note_break();
    return;
  }
  if (!shard_.empty()) sample_slots(now);
  if (tail_->is_broken()) {
    progress_.end_reason = EndReason::kBroken;
    now = {tail_->written(), waiting_.time, waiting_.slots};
  }
  acknowledge(std::move(now));
}

// Keys leave a master while a slot is migrating, and just before a sample finds a slot gone.
void LiveHistory::sample_slots(const Point& now) {
  const int64_t now_ms = now.time.unix_ms;
  const int64_t last_ms = std::exchange(sampled_ms_, now_ms);
  const bool is_first = slot_changes_.empty();
  bool has_lost_slots = false;
  if (is_first || slot_changes_.back().slots != now.slots) {
    has_lost_slots =
        !is_first && (slots_in(slot_changes_.back().slots) & ~slots_in(now.slots)).any();
    add_slot_change(slot_changes_, {now_ms, now.slots});
  }
  const auto view = server_.cluster.cluster->view();
  if (std::ranges::contains(view->open_slots, false, &OpenSlot::is_importing)) {
    add_moving_span(moving_spans_, {is_first ? now_ms - 1 : last_ms, now_ms});
  } else if (has_lost_slots) {
    add_moving_span(moving_spans_, {last_ms, now_ms - 1});
  }
}

// Under load the synchronous replicas never have the newest point yet. So one point is set aside in
// `waiting_` until they have answered it, and then `now` takes its place.
void LiveHistory::acknowledge(Point now) {
  using Fate = BackupState::Fate;
  const auto is_acknowledged = [](Fate fate) {
    return fate == Fate::kLeaves || fate == Fate::kUnbacked;
  };
  const Fate fate_of_waiting = server_.backups.fate_of(waiting_.end.changed);
  if (fate_of_waiting == Fate::kWaits) return;
  if (is_acknowledged(fate_of_waiting)) progress_.acknowledged = waiting_;
  if (is_acknowledged(server_.backups.fate_of(now.end.changed))) progress_.acknowledged = now;
  waiting_ = std::move(now);
}

std::vector<std::string> LiveHistory::ancestors() const {
  const MutexLock lock(mutex_);
  // The writer asks after the log has listed the first base, which must hold the name (L4).
  ASSERT(is_named_in_data_);
  return ancestors_;
}

std::vector<SlotChange> LiveHistory::slot_changes() const {
  const MutexLock lock(mutex_);
  return slot_changes_;
}

std::vector<MovingSpan> LiveHistory::moving_spans() const {
  const MutexLock lock(mutex_);
  return moving_spans_;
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
  if (!serves() || update().has_ended()) return;
  has_other_master_.store(true);
  const MutexLock lock(mutex_);
  if (std::exchange(named_master_, server) == server) return;
  log::warning("archive",
               "the server {} has also written to archive-url, so a restore may ask for --history",
               printable(server));
}

void LiveHistory::note_archived(const Point& point) {
  const MutexLock lock(mutex_);
  archived_ = point;
}

std::optional<Point> LiveHistory::archived() const {
  const MutexLock lock(mutex_);
  return archived_;
}

bool LiveHistory::has_archived_all() const {
  const std::optional<Point> point = archived();
  return point && point->end.changed >= tail_->written().changed && !tail_->is_broken() &&
         point->slots == slots_of(server_);
}

}  // namespace cobnut::archive
