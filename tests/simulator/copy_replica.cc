// A simulated copy as a replica.
#include "replication/replica/master_identity.h"
#include "tests/simulator/network.h"

namespace cobnut::cluster {

void SimulatedCopy::follow() {
  constexpr int64_t kHandshakeMs = 1000;
  if (run_.gate.is_ruled && run_.gate.epoch == 0) return break_streams();
  if (run_.is_streaming) return report();
  if (run_.stream != nullptr || run_.loads || now_ms() < run_.retry_ms) return;
  const action::SetRole& role = self().process.role;
  Machine* const master = network_.machine_at(role.master_ip, role.master_port);
  if (master == nullptr || master == &self()) return;
  if (self().settings.keeps(Safeguard::kMasterIdentity) &&
      !replication::may_sync_from(role.master_id, master->id))
    return;
  const size_t index = master->copy->machine_;
  const StreamPtr stream = run_.stream =
      std::make_shared<Stream>(Stream{index, machine_, master->life, self().life});
  // A master that dies before it has accepted the stream cannot close it.
  network_.at(now_ms() + kHandshakeMs, machine_, [this, stream] {
    if (run_.stream == stream && !run_.is_streaming && !run_.receives && !run_.loads) close(stream);
  });
  stream->to_master_ms = network_.arrival_ms(machine_, index, Port::kClients);
  network_.at(stream->to_master_ms, index,
              [master, stream, has = has_history_ ? log_.size() : 0, last = newest().number] {
                master->copy->accept(stream, has, last);
              });
}

// The load goes on if the stream ends meanwhile.
void SimulatedCopy::load(const Changes& snapshot) {
  if (std::exchange(log_counts_, false)) stored_.assign(log_.begin(), log_.begin() + on_disk_);
  log_.clear();
  on_disk_ = run_.secured_at = 0;
  full_syncs_++;
  outdated_until_ = 0;
  has_history_ = false;
  run_.receives = false;
  run_.loads = true;
  run_.unapplied = snapshot;
  run_.link_up_ms.reset();
  network_.at(now_ms() + network_.random_below(network_.snapshot_ms_max), machine_, [this] {
    run_.loads = false;
    apply(std::exchange(run_.unapplied, {}));
  });
}

// The first changes of a stream may be none.
void SimulatedCopy::apply(const Changes& changes) {
  if (run_.loads) {
    run_.unapplied.insert(run_.unapplied.end(), changes.begin(), changes.end());
    return;
  }
  if (run_.stream != nullptr && !std::exchange(run_.is_streaming, true)) run_.reported = {};
  has_history_ = true;
  log_.insert(log_.end(), changes.begin(), changes.end());
  if (durability_ == Durability::kAlways || !log_counts_ || on_disk_ < newest().roster_position)
    sync_soon();
  if (run_.is_streaming) report();
}

void SimulatedCopy::report() {
  constexpr int64_t kReportMs = 1000;
  Report report = {log_.size(), run_.reported.kept, run_.gate.token};
  const Trust trust = trust_to_keep();
  const bool may_keep = run_.gate.epoch != 0 && (log_counts_ || trust == Trust::kNone);
  for (StreamPosition position = log_.size(); may_keep && position > report.kept.value_or(0);
       position--) {
    const Change& change = log_[position - 1];
    if (change.roster == nullptr || !change.roster->has_backups()) break;
    if (change.roster->version.epoch <= run_.gate.epoch &&
        may_acknowledge(trust, position, change.roster_position, on_disk()))
      report.kept = position;
  }
  if (report == run_.reported && now_ms() - run_.reported_ms < kReportMs) return;
  run_.reported = report;
  run_.reported_ms = now_ms();
  carry(run_.stream, [report, stream = run_.stream](SimulatedCopy& master) {
    stream->heard_ms = master.now_ms();
    master.take_report(stream->replica, report);
  });
}

}  // namespace cobnut::cluster
