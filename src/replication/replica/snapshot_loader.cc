#include "replication/replica/snapshot_loader.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "command_api/changes/effects.h"
#include "executor/locks/all_shards_lock.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/table/scan.h"
#include "persist/file_bytes.h"
#include "persist/snapshot/dump_file.h"
#include "persist/snapshot/staged_dump.h"

namespace cobnut::replication {
namespace {

constexpr std::chrono::milliseconds kLoaderPoll{5};

void warn_of_old_dump(const std::string& why) {
  log::warning("replication", "{}; a restart before the next save will lack the keys of this sync",
               why);
}

}  // namespace

Status SnapshotLoader::begin(int file, const std::string& id, int64_t offset, uint64_t role_epoch,
                             bool has_consent) {
  DEBUG_ASSERT(!runs());
  has_consent_ = has_consent;
  checkpoint_ = {id, offset, 0};
  stops_.store(false);
  auto started = start_thread("sync-load", [this, file, role_epoch] { run(file, role_epoch); });
  if (!started.ok()) {
    close(file);
    return Error{started.error()};
  }
  thread_ = std::move(*started);
  return Ok{};
}

void SnapshotLoader::end() {
  stop();
  if (thread_.joinable()) thread_.join();
}

// ---- on the thread

void SnapshotLoader::run(int file, uint64_t role_epoch) {
  End ended = load(file, role_epoch);
  close(file);
  home_.post_call([this, role_epoch, ended = std::move(ended)] {
    if (thread_.joinable()) thread_.join();
    done_(role_epoch, ended.outcome, ended.why);
  });
}

SnapshotLoader::End SnapshotLoader::load(int file, uint64_t role_epoch) {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kSync);
  const auto goes_on = [&] {
    return !stops_.load() && server_.replication.role_epoch.load() == role_epoch;
  };
  const std::optional<End> refusal = refusal_of(file, goes_on);
  if (!goes_on()) return {Outcome::kAbandoned, ""};
  if (refusal) return *refusal;
  const std::unique_ptr<StagedDump> dump = stage_dump(file);
  auto* const all_shards = new AllShardsLock(server_);
  server_.loops[0]->post(all_shards);
  while (!all_shards->wait(kLoaderPoll) && goes_on()) {
  }
  // The role epoch changes only while all shards are held, so it is stable from here on.
  const bool is_held = all_shards->wait(std::chrono::milliseconds(0));
  End ended = is_held && goes_on() ? replace_all(file, dump.get()) : End{Outcome::kAbandoned, ""};
  all_shards->unlock();
  return ended;
}

// Each pass over the file has an object of its own, which forgets what it has read.
std::optional<SnapshotLoader::End> SnapshotLoader::refusal_of(
    int file, const std::function<bool()>& goes_on) {
  auto bytes = FileBytes::take(dup(file));
  if (!bytes.ok()) return End{Outcome::kRefused, bytes.error()};
  Result<rdb::FileInfo> info = check_dump(server_, **bytes, goes_on);
  if (!info.ok()) return End{Outcome::kRefused, info.error()};
  if (info->unsupported.keys() > 0 && !server_.options.current().skip_unsupported_keys)
    return End{Outcome::kUnsupported, info->unsupported.refusal()};
  const Status has_keys = refuse_empty_master(info->keys);
  refuses_master_.store(!has_keys.ok());
  if (!has_keys.ok()) return End{Outcome::kRefused, has_keys.error()};
  return std::nullopt;
}

// Clients write to a master as soon as it is back, so it need not be quite empty. It stays refused
// while they fill it. With a bus, an empty node becomes no master anyway.
Status SnapshotLoader::refuse_empty_master(uint64_t its_keys) {
  if (has_consent_) refused_id_.clear();
  if (has_consent_ || !server_.options.current().replica_refuses_empty_master ||
      server_.cluster.has_bus() || checkpoint_.id == server_.replication.replication->stats().id)
    return Ok{};
  uint64_t own_keys = 0;
  for (const Shard* shard : server_.shards) own_keys += shard->keyspace.stats().keys.get();
  const bool is_known = checkpoint_.id == refused_id_;
  if (!is_known && (own_keys <= 2 * its_keys || !has_more_lasting_keys_than(2 * its_keys)))
    return Ok{};
  refused_id_ = checkpoint_.id;
  return Error{
      formatted("the master has a new history and {} keys, while this replica has {}. REPLICAOF NO "
                "ONE keeps them, and REPLICAOF {} gives them up",
                its_keys, own_keys, server_.options.current().replicaof)};
}

// A master may rightly come back without the other keys: those that have expired meanwhile, and
// those of maps that evict, have a store, or have no persistence.
bool SnapshotLoader::has_more_lasting_keys_than(uint64_t keys) {
  constexpr size_t kKeysOfSlice = 256;
  uint64_t lasting = 0;
  for (size_t i = 0; i < server_.shards.size(); i++) {
    const Keyspace& keyspace = server_.shards[i]->keyspace;
    const uint64_t end = scan_cursor_at(keyspace.first_slot() + keyspace.slot_count());
    for (int db = 0; db < keyspace.databases(); db++) {
      const auto count = [&](Bytes key, const Entry&) {
        const MapPolicy& map = server_.maps.in_force().policy_of(db, key);
        const bool evicts = map.names_eviction && map.evicts();
        if (!evicts && map.is_logged && server_.maps.store_of_key(db, key) == nullptr) lasting++;
      };
      uint64_t cursor = scan_cursor_at(keyspace.first_slot());
      const auto scan = [&] {
        cursor =
            keyspace.size(db) == 0 ? end : keyspace.reader(db).scan(cursor, kKeysOfSlice, count);
      };
      do {
        with_shard(server_, i, scan, &stops_);
        if (lasting > keys) return true;
      } while (cursor != end && !stops_.load());
    }
  }
  return false;
}

// Returns null if there are no save points, or if the file cannot be written to disk.
std::unique_ptr<StagedDump> SnapshotLoader::stage_dump(int file) {
  const Options& options = server_.options.current();
  if (options.save.empty() || options.dbfilename.empty()) return nullptr;
  auto staged = StagedDump::of(file, options);
  if (staged.ok()) return std::move(*staged);
  warn_of_old_dump(staged.error());
  return nullptr;
}

// REQUIRES: all shards are held, as for all that follows.
SnapshotLoader::End SnapshotLoader::replace_all(int file, StagedDump* dump) {
  DEBUG_ASSERT(server_.shards.are_all_held());
  // Clients get -LOADING from here on. If the load fails, they get it until the next sync.
  server_.lifecycle.set_replacing(true);
  server_.pauses.begin(PauseReason::kReplacingKeys);
  server_.refuse_queued();
  log::info("replication", "MASTER <-> REPLICA sync: Loading DB in memory");
  server_.saving.loading_began_s.store(wall_clock_ms() / 1000);
  server_.saving.loaded_bytes.store(0);
  for (Shard* shard : server_.shards)
    shard->keyspace.set_time({monotonic_clock_ms(), kBeforeAllExpiry});
  drop_all();
  Status loaded = load_keys(file);
  if (loaded.ok() && server_.aof.log != nullptr) loaded = server_.aof.log->begin_anew();
  if (!loaded.ok()) {
    drop_all();
  } else if (dump != nullptr) {
    if (const Status adopted = saver_.adopt(*dump); !adopted.ok())
      warn_of_old_dump(adopted.error());
  }
  replaced_(loaded.ok() ? checkpoint_ : ReplicationCheckpoint());
  ShardGuard guard(server_, server_.shards.all());
  if (guard.effects() != nullptr) guard.effects()->reloaded();
  guard.finish();
  server_.search->follow();
  if (!loaded.ok()) return {Outcome::kHalf, loaded.error()};
  server_.lifecycle.set_replacing(false);
  server_.pauses.end(PauseReason::kReplacingKeys);
  return {Outcome::kLoaded, ""};
}

void SnapshotLoader::drop_all() {
  drop_everything(server_);
  for (Shard* shard : server_.shards) shard->publish_all_memory();
}

Status SnapshotLoader::load_keys(int file) {
  const int64_t began_ms = monotonic_clock_ms();
  auto bytes = FileBytes::take(dup(file));
  RETURN_IF_ERROR(bytes);
  rdb::Origin origin;
  auto keys = load_dump(server_, **bytes,
                        {.skips_unsupported = true,  // refusal_of() has decided that
                         .progress = [&](size_t read) { server_.saving.loaded_bytes.store(read); },
                         .goes_on = [&] { return !stops_.load(); },
                         .origin = &origin});
  RETURN_IF_ERROR(keys);
  // A master that is itself a replica continues its stream without a SELECT.
  checkpoint_.db = static_cast<uint16_t>(std::max(origin.db, 0));
  log::info("replication", "loaded the master's snapshot keys={} ms={}", *keys,
            monotonic_clock_ms() - began_ms);
  return Ok{};
}

}  // namespace cobnut::replication
