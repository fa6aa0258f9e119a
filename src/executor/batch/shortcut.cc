#include "executor/batch/shortcut.h"

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "base/random.h"
#include "clients/session.h"
#include "executor/waits/reply_gate.h"
#include "server_state/key_distribution.h"
#include "server_state/slot_migrations.h"
#include "shard/lock_checks.h"

namespace cobnut {
namespace {

// Returns true if the reply may have to wait for backups. A count reflects the changes of all
// shards, and only each shard knows what its changes wait for (I28).
bool count_may_have_to_wait(const CommandSpec& spec, const Server& server) {
  if (!server.backups.replies_wait() || !reply_reveals_keys(spec, server.backups)) return false;
  const AppendOnlyLog* const log = server.aof.log;
  return log == nullptr || !server.backups.is_answered(log->appended());
}

// REQUIRES: a shard is locked, so that no work with all shards is half done.
bool shows_all_its_keys(const Server& server) {
  DEBUG_ASSERT(!holds_no_shard());
  return server.lifecycle.phase() == Phase::kServing && server.lifecycle.has_data() &&
         !HiddenSlots(server).any();
}

// Unlocks all shards, and waits briefly for this one. BatchLocks::await() would restart the time
// that the request has waited for all shards, so beside a suspended script it would never queue.
bool share_only(const Shard& shard, BatchLocks& locks) {
  locks.unlock_all();
  SpinBackoff backoff(SpinBackoff::kUsualUs / 2);
  while (!shard.lock.admits(LockMode::kShared) ||
         !locks.try_lock(shard.lock.id(), LockMode::kShared)) {
    if (!backoff.pause()) return false;
  }
  return true;
}

}  // namespace

bool Shortcut::prepare(const Request& request) {
  const CommandSpec& spec = *request.spec;
  const Client& client = request.session->client;
  if (client.imports) return false;  // it sees the keys that have expired too
  if (spec.flags & kDrawsKey) return draw_key(spec, client.db);
  if (spec.flags & kListsKeys) return prepare_listing(spec, *request.session);
  return share_first_shard() && count_keys(spec, client.db);
}

bool Shortcut::share_first_shard() {
  return share_only(*server_.shards[0], locks_) && shows_all_its_keys(server_);
}

// A further try reads only the shards that were held again. It tries for a small part of the time
// that it takes to lock all shards.
bool Shortcut::count_keys(const CommandSpec& spec, int db) {
  constexpr size_t kShardsPerUs = 64;
  SpinBackoff backoff(static_cast<int64_t>(server_.shards.size() / kShardsPerUs));
  do {
    if (const std::optional<uint64_t> keys = server_.sums.exact_keys(db)) {
      count_ = *keys;
      return !count_may_have_to_wait(spec, server_);
    }
  } while (backoff.pause());
  return false;
}

// After a key that has expired it draws the shard anew, or the other keys of that shard would come
// too often. For the same reason it waits for a busy shard, and does not draw another one.
bool Shortcut::draw_key(const CommandSpec& spec, int db) {
  constexpr int kDrawsMax = 4;
  locks_.unlock_all();
  KeyDistribution spread(server_, db);
  if (spread.total() == 0) return share_first_shard() && count_keys(spec, db) && count_ == 0;
  std::string& key = key_.emplace();
  for (int draws = 0; draws < kDrawsMax; draws++) {
    const std::optional<size_t> index = spread.draw();
    if (!index) continue;
    const Shard* const shard = server_.shards[*index];
    if (!share_only(*shard, locks_) || !shows_all_its_keys(server_)) return false;
    locks_.set_shard_times();
    if (shard->keyspace.reader(db).random_key(fast_random(), &key) &&
        locks_.reading().prepare(shard->keyspace, db, Key(key)) == ReadContext::Lookup::kFound)
      return true;
  }
  return false;
}

// If the shards have as many keys as the database, no other shard has one. They are only shared
// until that is known, since no count is exact while a shard is held exclusively.
bool Shortcut::prepare_listing(const CommandSpec& spec, Session& session) {
  const int db = session.client.db;
  const size_t shards = server_.shards.size();
  KeyDistribution spread(server_, db);
  if (spread.total() >= kTaskKeysMin && session.info().home != nullptr) {
    task_session_ = &session;
    return true;
  }
  if (spread.total() > shards / 2 || !share_first_shard()) return false;
  std::vector<size_t> shared;
  uint64_t keys = 0;
  for (size_t i = spread.next_with_keys(0); i < shards; i = spread.next_with_keys(i + 1)) {
    if (!locks_.try_lock(i, LockMode::kShared)) return false;
    shared.push_back(i);
    keys += server_.shards[i]->keyspace.size(db);
  }
  return count_keys(spec, db) && count_ == keys &&
         std::ranges::all_of(shared, [this](size_t index) { return locks_.try_lock(index); });
}

}  // namespace cobnut
