#include "replication/replica/local_expiry.h"

#include "base/assert.h"
#include "base/clock.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "shard/lock_checks.h"

namespace cobnut::replication {

void LocalExpiry::Deadlines::note(Bytes key, int64_t expiry_ms) {
  by_time.emplace(expiry_ms, by_key.emplace(key, expiry_ms).first->first);
}

void LocalExpiry::Deadlines::forget(Bytes key) {
  const auto noted = by_key.find(key);
  if (noted == by_key.end()) return;
  by_time.erase({noted->second, key});
  by_key.erase(noted);
}

LocalExpiry::LocalExpiry(Server& server)
    : server_(server), shards_(server.shards.size()), may_have_keys_(server.shards.size()) {
  server.change_listeners.attach(*this);
}

void LocalExpiry::begin() {
  if (!listens_.exchange(true)) server_.change_listeners.listen();
}

void LocalExpiry::end() {
  DEBUG_ASSERT(server_.shards.are_all_held());
  if (listens_.exchange(false)) server_.change_listeners.stop_listening();
  for (Databases& databases : shards_) databases.clear();
}

// ---- changes

void LocalExpiry::on_changes(const Effects& effects) {
  if (!listens_.load(std::memory_order_relaxed)) return;
  for (const Effects::Change& change : effects.changes()) {
    if (change.is_whole()) {
      for (const Shard* shard : effects.shards()) hear_of_whole(change, shards_[shard->lock.id()]);
    } else if (change.kind != Mutation::Kind::kNotice) {
      hear_of_key(change, effects.ignores_expiry());
    }
  }
}

void LocalExpiry::hear_of_key(const Effects::Change& change, bool by_master) {
  const size_t shard = server_.shards.index_of(change.key.position);
  Deadlines& deadlines = shards_[shard][change.db];
  deadlines.forget(change.key.bytes);
  if (by_master) return;
  const KeyReader reader = server_.shards[shard]->keyspace.reader(change.db).with_expired();
  const Entry* const entry = reader.find(change.key);
  if (entry == nullptr || !entry->has_expiry()) return;
  deadlines.note(change.key.bytes, entry->expiry_ms());
  if (!may_have_keys_[shard].load()) may_have_keys_[shard].store(true);
}

void LocalExpiry::hear_of_whole(const Effects::Change& change, Databases& databases) {
  using Whole = Effects::Change::Whole;
  if (change.whole == Whole::kAllFlushed) databases.clear();
  if (change.whole == Whole::kFlushed) databases.erase(change.db);
  if (change.whole == Whole::kSwapped && change.db != change.other_db)
    std::swap(databases[change.db], databases[change.other_db]);
}

// ---- expiry

void LocalExpiry::expire() {
  DEBUG_ASSERT(holds_no_shard());
  const int64_t until_us = monotonic_clock_us() + kWorkUs;
  for (bool more = listens_.load(); more && monotonic_clock_us() < until_us;) {
    more = false;
    for (size_t shard = 0; shard < shards_.size(); shard++) {
      if (may_have_keys_[shard].load())
        try_with_shard(server_, shard, [&] { more |= expire_some(shard); });
    }
  }
}

// Returns true if the shard may have more expired keys. REQUIRES: the shard is locked.
bool LocalExpiry::expire_some(size_t shard) {
  DEBUG_ASSERT(server_.shards[shard]->lock.held());
  if (!server_.replication.is_replica.load()) return false;
  Keyspace& keyspace = server_.shards[shard]->keyspace;
  keyspace.leave_expiry_to_master(false);
  const bool may_expire = keyspace.upkeep().active_expire() && !keyspace.expiry_paused();
  size_t removed = 0;
  for (auto& [db, deadlines] : shards_[shard]) {
    for (; may_expire && removed < kKeysAtOnce && !deadlines.by_time.empty(); removed++) {
      const auto [expiry_ms, key] = *deadlines.by_time.begin();
      if (expiry_ms >= keyspace.now_ms()) break;
      keyspace.peek(db, Key(key));  // looking up an expired key deletes it
      deadlines.forget(key);
    }
  }
  keyspace.leave_expiry_to_master(true);
  std::erase_if(shards_[shard], [](const auto& of_db) { return of_db.second.by_key.empty(); });
  if (shards_[shard].empty()) may_have_keys_[shard].store(false);
  return removed == kKeysAtOnce;
}

}  // namespace cobnut::replication
