// The part of Replicator for cluster mode. It reports replication progress to the BackupHooks, and
// stops replicating when they require it.
#include <utility>

#include "io/socket_watch.h"
#include "replication/replicator.h"

namespace cobnut::replication {

uint64_t Replicator::write_replica_set_record(Bytes name, Bytes value) {
  sender_.keep_on();
  return feed_.write_replica_set_record(name, value);
}

// Each turn calls update_copy(), so the message only has to wake the thread.
void Replicator::update_soon() {
  if (!updates_soon_.exchange(true)) post_call([this] { updates_soon_.exchange(false); });
}

void Replicator::master_answered(MasterAnswer answer) {
  post_call([this, answer = std::move(answer)] {
    if (link_ != nullptr) link_->master_answered(answer);
  });
}

void Replicator::with_final_offset(std::function<void(int64_t)> then) {
  post_call([this, then = std::move(then)] {
    with_final_offset_ = then;
    update_copy();
  });
}

bool Replicator::updates_in_each_turn() const {
  return backup_hooks_ != nullptr &&
         (backup_hooks_->is_ruled() || server_.backups.gates_replies.load());
}

// The offset is read after the gate, so it covers all that was acknowledged under earlier gates.
void Replicator::update_copy() {
  const uint64_t gate = backup_hooks_->begin_update();
  const bool has_role = !next_role_ && server_.replication.is_replica.load() == (link_ != nullptr);
  if (!has_role) return backup_hooks_->end_update(gate, std::nullopt, false);
  if (link_ != nullptr) {
    with_final_offset_ = nullptr;
    const bool is_idle = link_->obey_gate();
    return backup_hooks_->end_update(
        gate, history().empty() ? std::nullopt : std::optional(applier_.offset()), is_idle);
  }
  sender_.read_changes();
  publish_offset();
  report_copies(gate);
  if (with_final_offset_ &&
      server_.backups.fate_of(sender_.position()) != BackupState::Fate::kWaits)
    std::exchange(with_final_offset_, nullptr)(sender_.offset());
}

// Ends the update of a master.
void Replicator::report_copies(uint64_t gate) {
  pass_reports();
  backup_hooks_->end_update(gate, sender_.counts() ? std::optional(sender_.offset()) : std::nullopt,
                            true);
}

void Replicator::pass_reports() {
  sender_.tell(copies_);
  backup_hooks_->take_reports(copies_);
  sender_.set_spares(copies_);
}

// This needs no update: a copy can only acknowledge an offset that an earlier update has reported.
void Replicator::read_acks() {
  const auto read = [this] {
    if (server_.replication.is_replica.load() || !sender_.acks().try_read()) return false;
    if (backup_hooks_ != nullptr) pass_reports();
    return true;
  };
  if (inline_sender_.borrow(read)) return;
  SocketWatch::of_this_thread()->end();  // or this loop would spin until the thread has a core
  wake();
}

}  // namespace cobnut::replication
