#include "executor/waits/reply_gate.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/errors.h"
#include "base/log.h"

namespace cobnut {
namespace {

// ---- the conditions on a position in the stream of changes

// The state of a condition. When two are combined, the higher value wins.
struct ConditionState {
  enum class Is : uint8_t { kMet, kMetWithoutBackup, kPending, kLost } is = Is::kMet;
  Bytes error;                      // kLost: what the client is told
  WaitKind kind = WaitKind::kDisk;  // kPending: what the reply waits for
};

ConditionState backups_have(const Server& server, const ReplyNeeds& needs) {
  switch (server.backups.fate_of(needs.positions.backups)) {
    case BackupState::Fate::kLeaves:
      break;
    case BackupState::Fate::kUnbacked:
      return {ConditionState::Is::kMetWithoutBackup};
    case BackupState::Fate::kWaits:
      return {.is = ConditionState::Is::kPending, .kind = WaitKind::kReplicas};
    case BackupState::Fate::kInDoubt:
      return {ConditionState::Is::kLost, err::kIndeterminate};
  }
  return {};
}

// After a crash, a master with appendfsync always counts as a complete copy (I30). So its disk must
// have every change for which the reply waited for the backups.
ConditionState disk_has(const Server& server, const ReplyNeeds& needs) {
  const AwaitedPositions& awaited = needs.positions;
  // Without appendfsync always, the kernel stands in for the disk.
  const uint64_t written =
      std::max(needs.kernel, server.aof.gates_replies.load() ? 0 : awaited.disk);
  if (!server.aof.hand_to_kernel(written)) return {ConditionState::Is::kPending};
  const uint64_t position =
      std::max(awaited.disk, server.backups.gates_replies.load() ? awaited.backups : 0);
  if (!server.aof.must_wait(position)) return {};
  if (server.aof.failed.load()) return {ConditionState::Is::kLost, err::kLostReply};
  return {ConditionState::Is::kPending};
}

ConditionState settings_are_kept(const Server& server, const ReplyNeeds& needs) {
  using Saving = SettingsState::Saving;
  const Saving saving = server.settings.saving.load();
  if (saving == Saving::kPending) return {ConditionState::Is::kPending};
  if (saving == Saving::kDone || needs.settings != ReplyNeeds::Settings::kSaved) return {};
  if (saving == Saving::kOverdue) return {ConditionState::Is::kPending};
  return {ConditionState::Is::kLost, err::kUnsavedSetting};
}

// Code that changes the state of one of these conditions calls Server::positions_moved()
// afterwards. If both are pending, the reply counts as waiting for the disk.
ConditionState standing_of(const Server& server, const ReplyNeeds& needs) {
  if (needs.settings != ReplyNeeds::Settings::kNone) [[unlikely]] {
    const ConditionState settings = settings_are_kept(server, needs);
    if (settings.is != ConditionState::Is::kMet) return settings;
  }
  if (!needs.positions.any() && needs.kernel == 0) return {};
  const ConditionState backups = backups_have(server, needs);
  const ConditionState disk = disk_has(server, needs);
  return backups.is > disk.is || backups.is == ConditionState::Is::kLost ? backups : disk;
}

bool has_lapsed(const ClusterState& cluster) {
  const int64_t now_ms = monotonic_clock_ms();  // before the lease, as set_serving() expects
  return now_ms >= cluster.serves_until_ms.load() && !cluster.is_down.load();
}

std::optional<WaitKind> unmet_need(const Server& server, const ReplyNeeds& needs) {
  if (needs.lease && has_lapsed(server.cluster)) return WaitKind::kLease;
  const ConditionState standing = standing_of(server, needs);
  if (standing.is != ConditionState::Is::kPending) return std::nullopt;
  return standing.kind;
}

// `error` replaces all that the client is owed; empty: nothing does.
void drop_replies(Session& session, Bytes error) {
  session.output.clear();
  session.close_after_reply();
  if (error.empty()) return;
  session.output.open(nullptr);
  Reply(session.output, session.client.resp).error(error);
  session.output.close();
}

}  // namespace

void need_all_changes(Session& session, const Server& server, Awaits which) {
  if (!server.backups.replies_wait()) return;
  const AppendOnlyLog* const log = server.aof.log;
  if (log != nullptr)
    session.reply_needs.add_positions(AwaitedPositions::both(log->appended()), which);
}

void need_outbox_removals(Session& session, const Server& server) {
  if (server.write_guards.has(WriteGuard::kStores)) need_all_changes(session, server);
}

// ---- holding and releasing

bool ReplyGate::judge(Session& session) {
  if (!waits_for_lease(session) && !waits_for_position(session)) {
    session.reply_needs = {};
    return false;
  }
  if (!std::exchange(session.output_withheld, true)) withheld_.push_back(&session);
  return true;
}

bool ReplyGate::waits_for_lease(Session& session) {
  ReplyNeeds& needs = session.reply_needs;
  if (!needs.lease) return false;
  // Read first, because a loss is counted before the new lease is set.
  const bool lapsed = has_lapsed(server_.cluster);
  if (server_.cluster.lease_losses.load() != needs.lease_losses) {
    log::verbose("cluster",
                 "client {} is closed without its replies: this node may have lost its slots "
                 "before they were made",
                 session.info().address);
    counters_.count_error(ErrorKind::kClusterDown);
    drop_replies(session, {});
  } else if (lapsed) {
    clock_.hold_replies(session, WaitKind::kLease);
    return true;
  }
  needs.lease = false;
  return false;
}

bool ReplyGate::waits_for_position(Session& session) {
  const ReplyNeeds& needs = session.reply_needs;
  if (needs.kernel > server_.aof.in_kernel.load())
    clock_.write_to_disk([&] { server_.aof.hand_to_kernel(needs.kernel); });
  if (standing_of(server_, needs).is == ConditionState::Is::kMet) return false;
  bell_.arm();
  const ConditionState standing = standing_of(server_, needs);
  if (standing.is == ConditionState::Is::kPending) {
    // A session that has more to run in this turn stops after that.
    if (session.state() == Session::State::kIdle) session.await_disk();
    clock_.hold_replies(session, standing.kind);
    return true;
  }
  if (standing.is == ConditionState::Is::kLost) {
    counters_.count_error(kind_of_error(standing.error));
    drop_replies(session, standing.error);
  }
  if (standing.is == ConditionState::Is::kMetWithoutBackup)
    server_.backups.replies_without_backup.fetch_add(1, std::memory_order_relaxed);
  return false;
}

bool ReplyGate::still_waits(Session& session) {
  if (waits_for_lease(session)) return true;
  const ConditionState standing = standing_of(server_, session.reply_needs);
  if (standing.is != ConditionState::Is::kPending) return false;
  clock_.hold_replies(session, standing.kind);
  return true;
}

void ReplyGate::look() {
  if (withheld_.empty()) return;
  bell_.arm();
  for (Session* session : std::exchange(withheld_, {})) {
    if (still_waits(*session)) {
      withheld_.push_back(session);
      continue;
    }
    session->output_withheld = false;
    if (session->state() == Session::State::kAwaitsLog) session->disk_caught_up();
    // ready() comes first, since flush() closes a session whose peer is gone unless it has
    // something to run. That runs later, and its replies have to wait again.
    sessions_.ready(*session);
    check_turn({&session, 1});  // it may have run commands earlier in this turn
    flusher_.flush(*session);
    if (!session->output_withheld) clock_.release_replies(*session);
  }
}

void ReplyGate::forget(Session& session) {
  if (std::exchange(session.output_withheld, false)) std::erase(withheld_, &session);
}

// A busy server always withholds some replies, but not the same ones. So they count only while the
// needs of one old reply stay unmet.
void ReplyGate::count_long_waits(WaitCounts& counts) {
  if (empty() || !unmet_need(server_, oldest_needs_)) {
    oldest_needs_ = empty() ? ReplyNeeds() : withheld_.front()->reply_needs;
    oldest_age_ = {};
  }
  if (!oldest_age_.advance()) return;
  if (const std::optional<WaitKind> kind = unmet_need(server_, oldest_needs_))
    counts[static_cast<size_t>(*kind)] += withheld_.size();
}

// ---- the lease

void ReplyGate::begin_turn(int64_t now_ms) {
  const ClusterState& cluster = server_.cluster;
  lease_losses_ = cluster.lease_losses.load();
  lease_until_ms_ = cluster.serves_until_ms.load();
  if (now_ms < lease_until_ms_) [[likely]]
    return;
  server_.pauses.begin(PauseReason::kLeaseLapsed);
  lease_until_ms_ = cluster.serves_until_ms.load();
  if (now_ms < lease_until_ms_)
    return server_.pauses.end(PauseReason::kLeaseLapsed);  // just renewed
  lease_until_ms_ = INT64_MAX;
}

void ReplyGate::renew_turn() {
  if (lease_until_ms_ == INT64_MAX) begin_turn(monotonic_clock_ms());
}

void ReplyGate::check_turn(std::span<Session* const> sessions) {
  if (lease_until_ms_ == INT64_MAX || sessions.empty() || monotonic_clock_ms() < lease_until_ms_)
      [[likely]]
    return;
  for (Session* session : sessions) {
    if (!session->output.empty()) session->reply_needs.add_lease(lease_losses_);
  }
}

void ReplyGate::check(Session& session, uint32_t lease_losses) {
  if (has_lapsed(server_.cluster) || server_.cluster.lease_losses.load() != lease_losses)
    session.reply_needs.add_lease(lease_losses);
}

}  // namespace cobnut
