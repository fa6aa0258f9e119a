// The history of a Replicator (replication_ids.h): its ids, and the bookmarks from which a start
// goes on.
#include <algorithm>
#include <future>
#include <utility>

#include "base/random.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "replication/replicator.h"

namespace cobnut::replication {

// ---- the start

// A master gets a new id, under which its own changes go on. Its replicas know the old one.
void Replicator::go_on_from(const Bookmark& bookmark) {
  const bool is_replica = server_.replication.is_replica.load();
  {
    const MutexLock lock(mutex_);
    has_history_ = true;
    (is_replica ? facts_.id : facts_.second_id) = bookmark.id;
    if (!is_replica) facts_.second_offset = bookmark.offset + 1;
  }
  applier_.begin(bookmark.offset, bookmark.db);
  sender_.restart(bookmark.offset);
  offset_.store(bookmark.offset);
  tell_history();
  if (is_replica) return;
  run_with_all_shards(server_, [this] { sender_.begin_leading(); }).wait();
  sender_.lead(true);
  post_call([this] { on_timer(); });  // the backlog has its size before the first change
}

// What has expired while the master was away is removed only now, so that its replicas hear of it.
void Replicator::release_expiry(bool removes_due) {
  constexpr int64_t kSliceUs = 1000;
  for (size_t i = 0; i < server_.shards.size(); i++) {
    Keyspace& keyspace = server_.shards[i]->keyspace;
    for (bool more = true; more;) {
      with_shard(server_, i, [&] {
        keyspace.hold_expiry(false);
        more = removes_due && keyspace.upkeep().run(kSliceUs);
      });
    }
  }
}

// ---- ids

void Replicator::tell_history() {
  const MutexLock lock(mutex_);
  if (applier_.is_idle()) applier_.set_history(has_history_ ? facts_.id : "");
  const bool has_second = facts_.second_offset >= 0;
  sender_.set_history(
      {.id = facts_.id,
       .second_id = has_second ? facts_.second_id : "",
       .second_end = static_cast<uint64_t>(std::max<int64_t>(facts_.second_offset - 1, 0))});
}

std::string Replicator::history() {
  const MutexLock lock(mutex_);
  return has_history_ ? facts_.id : "";
}

// The keys belong to this history, and to none before it. Empty: no other server has them.
void Replicator::set_history(const std::string& id) {
  has_history_ = !id.empty();
  facts_.id = id.empty() ? random_hex(kIdDigits) : id;
  facts_.second_id = std::string(kIdDigits, '0');
  facts_.second_offset = -1;
}

// The history of a replica goes on under another id.
void Replicator::continue_history(const std::string& id) {
  facts_.second_id = std::exchange(facts_.id, id);
  facts_.second_offset = applier_.offset() + 1;
}

// The loader calls this while it holds all shards. So a later change of the role finds the new id
// and offset, and its message reaches the replication thread after this one.
void Replicator::begin_history(const Bookmark& bookmark) {
  applier_.begin(bookmark.offset, bookmark.db);
  {
    const MutexLock lock(mutex_);
    set_history(bookmark.id);
  }
  post_call([this, offset = bookmark.offset] {
    tell_history();
    sender_.restart(offset);
  });
}

void Replicator::rename_history(const std::string& id) {
  {
    const MutexLock lock(mutex_);
    if (id == facts_.id || link_->master().epoch != server_.replication.epoch.load()) return;
    continue_history(id);
  }
  tell_history();
  sender_.close_replicas("the history of the keys has a new id");
}

// The server takes its role once more, which closes all links.
void Replicator::forget_history() {
  abort_handover();
  server_.replication.epoch.fetch_add(1);
  Role role;
  {
    const MutexLock lock(mutex_);
    set_history("");
    role.master = followed();
    if (role.master) show_link_down();
  }
  post_role(std::move(role));
}

// ---- bookmarks

// A replica notes one in the data log with each change. A master can only do that when it has sent
// all changes. Returns how far a master has sent them.
std::optional<Bookmark> Replicator::bookmark() {
  const bool leads = !server_.replication.is_replica.load() && link_ == nullptr && !next_role_;
  if (!leads || !sender_.counts()) return std::nullopt;
  sender_.read_changes();
  Bookmark now = sender_.bookmark();
  if (now != bookmarked_ && feed_.bookmark(now, sender_.position())) bookmarked_ = now;
  return now;
}

void Replicator::note_end() {
  if (!thread_.joinable()) return;
  std::promise<std::optional<Bookmark>> noted;
  std::future<std::optional<Bookmark>> answer = noted.get_future();
  post_call([this, noted = std::move(noted)]() mutable { noted.set_value(bookmark()); });
  std::optional<Bookmark> last = answer.get();
  const MutexLock lock(mutex_);
  last_bookmark_ = std::move(last);
}

std::optional<Bookmark> Replicator::bookmark_of_keys() const {
  const MutexLock lock(mutex_);
  if (!server_.replication.is_replica.load())
    return server_.lifecycle.phase() == Phase::kLastSave ? last_bookmark_ : std::nullopt;
  if (!has_history_) return std::nullopt;
  return Bookmark{facts_.id, applier_.offset(), static_cast<uint16_t>(applier_.database())};
}

}  // namespace cobnut::replication
