#include "executor/waits/disk_waits.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "executor/executor.h"

namespace cobnut {

class DiskWaits::Letter final : public Message {
 public:
  explicit Letter(DiskWaits& to) : to_(to) {}
  void deliver() override {
    to_.look();
    delete this;
  }

 private:
  DiskWaits& to_;
};

// Nobody will know whether its writes last, so nothing that it is owed may leave.
void DiskWaits::give_up(Session& session, Bytes error) {
  session.output.clear();
  session.output.open(nullptr);
  Reply(session.output, session.client.resp).error(error);
  session.output.close();
  session.close_after_reply();
}

// Whether waiting is needed, and can still end well.
bool DiskWaits::waits_on(uint64_t position) const {
  const BackupState::Fate fate = server_.backups.fate_of(position);
  if (fate == BackupState::Fate::kInDoubt) return false;
  if (server_.data_log.must_wait(position)) return !server_.data_log.failed.load();
  return fate == BackupState::Fate::kWaits;
}

bool DiskWaits::hold(Session& session) {
  const uint64_t position = session.log_needs;
  if (!server_.backups.is_answered(position)) {
    waits_.store(true);
    const BackupState::Fate fate = server_.backups.fate_of(position);
    const bool lacks_disk = server_.data_log.must_wait(position);
    if (fate == BackupState::Fate::kInDoubt) {
      give_up(session, err::kIndeterminate);
    } else if (lacks_disk && server_.data_log.failed.load()) {
      give_up(session, err::kLostReply);
    } else if (lacks_disk || fate == BackupState::Fate::kWaits) {
      if (!session.output_held) held_.push_back(&session);
      session.output_held = true;
      // One that has more to run in this turn stops after it.
      if (session.state() == Session::State::kIdle) session.await_disk();
      return true;
    } else if (fate == BackupState::Fate::kUnbacked) {
      server_.backups.replies_without_backup.fetch_add(1, std::memory_order_relaxed);
    }
  }
  session.log_needs = 0;
  return false;
}

void DiskWaits::await_all_changes(Session& session) const {
  if (!server_.backups.replies_wait()) return;
  const AppendOnlyLog* const log = server_.data_log.log;
  if (log != nullptr) session.need_log(log->appended());
}

void DiskWaits::await(Session& session) {
  const AppendOnlyLogState& data_log = server_.data_log;
  waiters_.push_back(session.info().shared_from_this());
  waits_.store(true);
  if (data_log.durable.load() >= session.blocked->log_position || !data_log.on.load()) tell();
}

void DiskWaits::forget(Session& session) {
  if (session.output_held) std::erase(held_, &session);
  session.output_held = false;
}

void DiskWaits::tell() {
  if (waits_.exchange(false)) executor_.port().post(new Letter(*this));
}

void DiskWaits::look() {
  if (!held_.empty() || !waiters_.empty()) waits_.store(true);  // before the look
  release_held();
  wake_waiters();
}

void DiskWaits::release_held() {
  for (Session* session : std::exchange(held_, {})) {
    session->output_held = false;
    if (waits_on(session->log_needs)) {
      session->output_held = true;
      held_.push_back(session);
      continue;
    }
    if (session->state() == Session::State::kAwaitsDisk) session->disk_caught_up();
    // In this order, since flush() closes a session whose peer is gone, unless it has something to
    // run. That runs later: its replies have to wait again.
    executor_.ready(*session);
    executor_.flush(*session);
  }
}

void DiskWaits::wake_waiters() {
  const bool has_log = server_.data_log.on.load();
  const uint64_t durable = server_.data_log.durable.load();
  for (std::shared_ptr<ClientInfo>& info : std::exchange(waiters_, {})) {
    if (info->session == nullptr || info->session->state() != Session::State::kBlocked) continue;
    Block& block = *info->session->blocked;
    const bool lost_log = block.needs_log && !has_log;
    if (lost_log) {
      block.timed_out = [](Session&, Reply& reply) { reply.error(err::kNoLocalToWaitFor); };
    } else if (block.log_position <= durable) {
      block.log_position = 0;
    }
    const bool on_disk = block.log_position == 0 || !block.needs_log;
    const bool on_replicas = block.replicas == 0 || server_.replication.replication->count_with(
                                                        block.position, true) >= block.replicas;
    if (lost_log || (on_disk && on_replicas))
      wake_client(*info, Wake::kTimeout);
    else
      waiters_.push_back(std::move(info));
  }
}

}  // namespace cobnut
