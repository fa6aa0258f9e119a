// A Replicator on a node of a cluster: it shows the CopyKeeper how far the copies are, and stops
// where that says so.
#include <utility>

#include "replication/replicator.h"

namespace cobnut::replication {

uint64_t Replicator::write_group_record(Bytes name, Bytes value) {
  sender_.keep_on();
  return feed_.write_group_record(name, value);
}

void Replicator::master_answered(MasterAnswer answer) {
  post_call([this, answer = std::move(answer)] {
    if (link_ != nullptr) link_->master_answered(answer);
  });
}

void Replicator::with_final_offset(std::function<void(int64_t)> then) {
  post_call([this, then = std::move(then)] {
    with_final_offset_ = then;
    look_at_copy();
  });
}

// The offset is read after the gate, so it covers all that was acknowledged under earlier gates.
void Replicator::look_at_copy() {
  const uint64_t gate = copy_keeper_->begin_look();
  const bool has_role = !next_role_ && server_.replication.is_replica.load() == (link_ != nullptr);
  if (!has_role) return copy_keeper_->end_look(gate, std::nullopt, false);
  if (link_ != nullptr) {
    with_final_offset_ = nullptr;
    const bool is_idle = link_->obey_keeper();
    return copy_keeper_->end_look(
        gate, history().empty() ? std::nullopt : std::optional(applier_.offset()), is_idle);
  }
  sender_.read_changes();
  offset_.store(sender_.offset());
  sender_.tell(copies_);
  copy_keeper_->take_reports(copies_);
  copy_keeper_->end_look(gate, sender_.counts() ? std::optional(sender_.offset()) : std::nullopt,
                         true);
  if (with_final_offset_ &&
      server_.backups.fate_of(sender_.position()) != BackupState::Fate::kWaits)
    std::exchange(with_final_offset_, nullptr)(sender_.offset());
}

}  // namespace cobnut::replication
