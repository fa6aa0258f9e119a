#include "archive/owner/admission.h"

#include <algorithm>
#include <set>

#include "base/backoff.h"
#include "base/log.h"
#include "base/random.h"
#include "base/text.h"
#include "server_state/cluster.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::archive {
namespace {

// After a start, writes to databases wait at most this long while the archive's owner is unknown.
constexpr int64_t kUnsureMostMs = 3000;

// Checks whether another server writes to the archive. A new archive cannot be read, because its
// directory does not exist yet. So after a failure, this writes a probe object and checks again.
Result<OwnerWatch::Verdict> look_or_create(OwnerWatch& watch, Bucket& whole) {
  Result<OwnerWatch::Verdict> verdict = watch.look(monotonic_clock_ms());
  if (verdict.ok()) return verdict;
  const std::string name = kChecksPrefix + random_hex(16);
  RETURN_IF_ERROR(whole.put(name, name));
  // A failure is ignored, because a bucket with a retention lock refuses deletes.
  static_cast<void>(whole.remove(name));
  return watch.look(monotonic_clock_ms());
}

std::set<std::string> shards_of_cluster(const Server& server) {
  std::set<std::string> ids;
  const auto view = server.cluster.cluster->view();
  for (const NodeView& node : view->nodes) ids.insert(node.replica_set_id);
  return ids;
}

}  // namespace

void Admission::start(bool is_snapshot) {
  is_snapshot_.store(is_snapshot);
  is_unsure_.store(is_snapshot || lineage_of(server_).empty());
  unsure_until_ms_ = monotonic_clock_ms() + kUnsureMostMs;
}

void Admission::tick() {
  if (server_.replication.is_replica.load()) {
    was_replica_.store(true);
    // A full sync has replaced the data that this replica loaded at startup. So it no longer
    // matters whether those came from a backup.
    if (is_unsure_.load() && follows_master(server_)) {
      is_snapshot_.store(false);
      is_unsure_.store(false);
    }
  }
  const int64_t now_ms = monotonic_clock_ms();
  if (!leads(server_)) {
    unsure_until_ms_ = now_ms + kUnsureMostMs;
    return;
  }
  if (now_ms >= unsure_until_ms_) is_unsure_.store(false);
  if (!is_copy()) return;
  const std::optional<Origin> origin = standing_.origin();
  // This server is a clone, and another server holds the writer lock in a backing database. Record
  // that the clone must not write to its databases, or it could get that lock after a restart.
  if (!origin && is_locked_out(server_)) standing_.set_origin(Origin::of_copy(url_));
  if (!was_admitted_.load()) return;
  // This server has been uploading to the archive, but its dataset now says that it is a clone.
  // Normally ARCHIVE AS COPY has caused that, and the uploads must stop. The exception is a server
  // that has replicated from a clone of this very archive, and has inherited the clone's metadata.
  // That server clears the clone mark and remains the archive's owner.
  const bool has_taken_back =
      was_replica_.load() && !server_.cluster.has_bus() && origin && origin->url() == url_;
  if (!has_taken_back) return was_admitted_.store(false);
  standing_.set_origin(std::nullopt);
  standing_.set_role(Role::kOwner, url_);
}

StoreRights Admission::store_rights() const {
  if (is_unsure_.load()) return StoreRights::kUnknown;
  const Role kept = standing_.role_at(url_);
  const bool is_guest = kept == Role::kGuest || kept == Role::kCopy ||
                        (waits_as_guest_.load() && kept != Role::kSuccessor);
  return is_guest ? StoreRights::kFreeNames : StoreRights::kAll;
}

std::string Admission::obstacle() const {
  const MutexLock lock(mutex_);
  return obstacle_;
}

// A master that a cluster has elected counts as the archive's owner. One that was promoted by hand
// does not, because its old master may still be running and writing to the archive.
Role Admission::role() const {
  const Role kept = standing_.role_at(url_);
  if (kept != Role::kOwner) return kept;
  if (is_snapshot_.load()) return Role::kGuest;
  return was_replica_.load() && !server_.cluster.has_bus() ? Role::kPromoted : Role::kOwner;
}

Result<bool> Admission::await(LiveHistory& live, Bucket& whole, Health& health,
                              const Uploader::Pause& pause) {
  while (!live.has_begun()) {
    if (live.update().has_ended() && !live.has_begun()) return false;
    RETURN_IF_ERROR(pause(1));
  }
  const bool goes_on = was_admitted_.load() && role() == Role::kOwner;
  Result<bool> is_admitted = goes_on ? true : watch_owner(live, whole, health, pause);
  if (is_admitted.ok() && *is_admitted) {
    standing_.set_role(Role::kOwner, url_);
    is_snapshot_.store(false);
    was_replica_.store(false);
    was_admitted_.store(true);
  }
  is_unsure_.store(false);
  waits_as_guest_.store(false);
  const MutexLock lock(mutex_);
  obstacle_.clear();
  return is_admitted;
}

// Polls the archive until its current owner is gone (returns true) or proves to be alive (false).
// Also returns false if this server has no more changes to archive, as after a demotion. During a
// shutdown, failed bucket requests are still retried, so that the last data get uploaded. But a
// shutdown does not wait for the owner to go away.
Result<bool> Admission::watch_owner(LiveHistory& live, Bucket& whole, Health& health,
                                    const Uploader::Pause& pause) {
  using enum OwnerWatch::Verdict;
  OwnerWatch watch(whole, live.shard(), role(), live.ancestors());
  if (!live.shard().empty()) watch.heed_other_clusters(shards_of_cluster(server_), live.slots());
  for (Backoff retry_ms(200, 2000);;) {
    if (const Role now = role(); now == Role::kSuccessor || now == Role::kCopy) {
      live.note_takeover();
      return now == Role::kSuccessor;
    }
    const bool waits = !obstacle().empty();
    Result<OwnerWatch::Verdict> verdict =
        waits ? watch.look(monotonic_clock_ms()) : look_or_create(watch, whole);
    RETURN_IF_ERROR(pause(0));
    verdict.ok() ? health.recover(Health::kTransfer)
                 : health.fail(Health::kTransfer, verdict.error());
    if (verdict.ok() && *verdict == kGone && !awaits_origin()) {
      if (watch.role() == Role::kGuest) take_over(live);
      return true;
    }
    if (verdict.ok() && *verdict == kAlive && role() != Role::kSuccessor) {
      become_copy(watch);
      return false;
    }
    if (verdict.ok() && *verdict != kGone && !waits) begin_wait(watch);
    is_unsure_.store(false);
    const EndReason end = live.update().end_reason;
    if (end != EndReason::kOpen && (end != EndReason::kStopped || verdict.ok())) return false;
    if (verdict.ok()) retry_ms.reset();
    RETURN_IF_ERROR(pause(verdict.ok() ? watch.pause_ms() : retry_ms.grow()));
  }
}

// Returns true if this server was restored from this archive, and the original may still be alive.
// Missing heartbeats here do not prove the original dead, because it may now belong to another
// shard and write to that shard's archive. OriginWatch decides whether the original is gone.
bool Admission::awaits_origin() const {
  const std::optional<Origin> origin = standing_.origin();
  return origin && origin->url() == url_;
}

void Admission::begin_wait(const OwnerWatch& watch) {
  waits_as_guest_.store(watch.role() == Role::kGuest);
  if (const Role kept = standing_.role_at(url_); kept == Role::kOwner || kept == Role::kPromoted)
    standing_.set_role(watch.role(), url_);
  const std::string text = "the server " + printable(watch.owner()) +
                           " may still write to this archive. This one sends nothing until that "
                           "is gone, or until ARCHIVE AS SUCCESSOR";
  log::warning("archive", "{}", text);
  const MutexLock lock(mutex_);
  obstacle_ = text;
}

// Records that this server takes the archive over. The old owner may be alive and merely cut off
// from the bucket. So this server keeps polling for the old owner's heartbeats until it holds the
// writer lock in each backing database.
void Admission::take_over(LiveHistory& live) {
  live.note_takeover();
  if (!waits_as_guest_.load() || !server_.stores.lacks_a_name()) return;
  if (standing_.origin() || standing_.watched()) return;
  const std::vector<std::string> ancestors = live.ancestors();
  standing_.set_silent_owner(
      {false, live.shard(), ancestors.empty() ? "" : ancestors.front(), {{"url", url_}}});
}

void Admission::become_copy(const OwnerWatch& watch) {
  log::warning("archive",
               "the server {} owns this archive, and is alive. So this one is a copy, and archives "
               "nothing. Give it another archive-url, or send ARCHIVE AS SUCCESSOR",
               printable(watch.owner()));
  standing_.set_role(Role::kCopy, url_);
}

}  // namespace cobnut::archive
