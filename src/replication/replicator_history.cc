// The part of Replicator that keeps the replication ids (ReplicationIds), and the checkpoints that
// allow a partial resync after a restart.
#include <algorithm>
#include <future>
#include <utility>

#include "base/random.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "replication/replicator.h"
#include "server_state/stores.h"

namespace cobnut::replication {

// ---- the start

// A restarted master uses a new id for its changes. It keeps the old id as the second one, because
// its replicas know only that.
void Replicator::go_on_from(const ReplicationCheckpoint& checkpoint) {
  const bool is_replica = server_.replication.is_replica.load();
  {
    const MutexLock lock(mutex_);
    has_history_ = true;
    (is_replica ? stats_.id : stats_.second_id) = checkpoint.id;
    if (!is_replica) stats_.second_offset = checkpoint.offset + 1;
  }
  applier_.begin(checkpoint.offset, checkpoint.db);
  sender_.restart(checkpoint.offset);
  offset_.store(checkpoint.offset);
  tell_history();
  if (is_replica) return;
  post_with_all_shards(server_, [this] { sender_.begin_leading(); }).wait();
  sender_.lead(true);
  post_call([this] { on_timer(); });  // sets the backlog's size before the first change
}

// Keys that expired while the master was down are removed only now, so that the deletions reach its
// replicas.
void Replicator::release_expiry(bool removes_expired) {
  constexpr int64_t kSliceUs = 1000;
  for (size_t i = 0; i < server_.shards.size(); i++) {
    Keyspace& keyspace = server_.shards[i]->keyspace;
    for (bool more = true; more;) {
      with_shard(server_, i, [&] {
        keyspace.leave_expiry_to_master(false);
        more = removes_expired && keyspace.upkeep().run(kSliceUs);
      });
    }
  }
}

// ---- ids

void Replicator::tell_history() {
  const MutexLock lock(mutex_);
  if (applier_.is_idle()) applier_.set_history(has_history_ ? stats_.id : "");
  const bool has_second = stats_.second_offset >= 0;
  sender_.set_history(
      {.id = stats_.id,
       .second_id = has_second ? stats_.second_id : "",
       .second_end = static_cast<uint64_t>(std::max<int64_t>(stats_.second_offset - 1, 0))});
}

std::string Replicator::history() {
  const MutexLock lock(mutex_);
  return has_history_ ? stats_.id : "";
}

// Sets the replication id, and forgets the second id. An empty `id` means that no other server has
// these data, so a random id is used.
void Replicator::set_history(const std::string& id) {
  has_history_ = !id.empty();
  stats_.id = id.empty() ? random_hex(kIdDigits) : id;
  stats_.second_id = std::string(kIdDigits, '0');
  stats_.second_offset = -1;
}

// Switches to a new replication id at the current offset, and keeps the old one as the second id.
void Replicator::continue_history(const std::string& id) {
  stats_.second_id = std::exchange(stats_.id, id);
  stats_.second_offset = applier_.offset() + 1;
}

// The loader calls this while it holds all shards. So a later change of the role finds the new id
// and offset, and its message reaches the replication thread after this one.
void Replicator::begin_history(const ReplicationCheckpoint& checkpoint) {
  applier_.begin(checkpoint.offset, checkpoint.db);
  {
    const MutexLock lock(mutex_);
    set_history(checkpoint.id);
  }
  server_.stores.end_lineage();
  post_call([this, offset = checkpoint.offset] {
    tell_history();
    sender_.restart(offset);
  });
}

void Replicator::rename_history(const std::string& id) {
  {
    const MutexLock lock(mutex_);
    if (id == stats_.id || link_->master().role_epoch != server_.replication.role_epoch.load())
      return;
    continue_history(id);
  }
  server_.stores.end_lineage();
  tell_history();
  sender_.close_replicas("the replication id has changed");
}

// Re-enters the current role under a new replication id, which closes all links.
void Replicator::forget_history() {
  abort_failover();
  server_.replication.role_epoch.fetch_add(1);
  Role role;
  {
    const MutexLock lock(mutex_);
    set_history("");
    role.master = followed();
    if (role.master) show_link_down();
  }
  post_role(std::move(role));
}

// ---- checkpoints

// Writes a master's id and offset to the AOF, and returns them. A master can do that only when it
// has sent all changes. A replica writes a checkpoint with each change instead.
std::optional<ReplicationCheckpoint> Replicator::checkpoint() {
  const bool leads = !server_.replication.is_replica.load() && link_ == nullptr && !next_role_;
  if (!leads || !sender_.counts()) return std::nullopt;
  sender_.read_changes();
  ReplicationCheckpoint now = sender_.checkpoint();
  if (now != checkpointed_ && feed_.checkpoint(now, sender_.position())) checkpointed_ = now;
  sender_.read_changes();  // That record wakes nobody, and INFO would wait for it.
  publish_offset();
  return now;
}

void Replicator::note_end() {
  if (!thread_.joinable()) return;
  std::promise<std::optional<ReplicationCheckpoint>> noted;
  std::future<std::optional<ReplicationCheckpoint>> answer = noted.get_future();
  post_call([this, noted = std::move(noted)]() mutable { noted.set_value(checkpoint()); });
  std::optional<ReplicationCheckpoint> last = answer.get();
  const MutexLock lock(mutex_);
  last_checkpoint_ = std::move(last);
}

std::optional<ReplicationCheckpoint> Replicator::checkpoint_of_keys() const {
  const MutexLock lock(mutex_);
  if (!server_.replication.is_replica.load())
    return server_.lifecycle.phase() == Phase::kLastSave ? last_checkpoint_ : std::nullopt;
  if (!has_history_) return std::nullopt;
  return ReplicationCheckpoint{stats_.id, applier_.offset(),
                               static_cast<uint16_t>(applier_.database())};
}

}  // namespace cobnut::replication
