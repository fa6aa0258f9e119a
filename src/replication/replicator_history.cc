// The history of a Replicator (history.h): its ids, and the bookmarks from which a start goes on.
#include <algorithm>
#include <future>
#include <utility>

#include "base/random.h"
#include "executor/held_shards.h"
#include "replication/replicator.h"

namespace cobnut::replication {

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
}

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

void Replicator::begin_history(const std::string& id, int64_t offset) {
  {
    const MutexLock lock(mutex_);
    has_history_ = !id.empty();
    facts_.id = id.empty() ? random_hex(kIdDigits) : id;
    facts_.second_id = std::string(kIdDigits, '0');
    facts_.second_offset = -1;
  }
  tell_history();
  applier_.begin(offset, 0);
  sender_.restart(offset);
}

void Replicator::rename_history(const std::string& id) {
  {
    const MutexLock lock(mutex_);
    if (id == facts_.id) return;
    facts_.second_id = std::exchange(facts_.id, id);
    facts_.second_offset = applier_.offset() + 1;
  }
  tell_history();
  sender_.close_replicas("the history of the keys has a new id");
}

// A replica notes it with each change. A master can only do that when it has sent all changes.
void Replicator::bookmark() {
  if (link_ != nullptr || next_role_ || !sender_.counts()) return;
  sender_.read_changes();
  Bookmark now{sender_.history(), sender_.offset(), 0};
  if (now == bookmarked_ || !feed_.bookmark(now, sender_.position())) return;
  bookmarked_ = std::move(now);
}

void Replicator::note_end() {
  if (!thread_.joinable()) return;
  std::promise<void> noted;
  post_call([this, &noted] {
    bookmark();
    noted.set_value();
  });
  noted.get_future().wait();
}

}  // namespace cobnut::replication
