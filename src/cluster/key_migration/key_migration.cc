#include "cluster/key_migration/key_migration.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/errors.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/mirrored_slots.h"
#include "cluster/key_migration/slot_control.h"
#include "executor/locks/shard_guard.h"
#include "executor/remove_key.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "memory/reservation.h"
#include "peer/blocking_link.h"
#include "rdb/ambiguous_stream.h"
#include "rdb/codec.h"
#include "rdb/dump_memory.h"
#include "rdb/format.h"
#include "server_state/cluster_errors.h"
#include "server_state/stores.h"
#include "shard/sequencer.h"

namespace cobnut {
namespace {

// A batch ends at either limit. So the shard is held only briefly, and the replies fit into the
// socket's buffer.
constexpr size_t kMigrateBatchKeys = 256;
constexpr size_t kBatchBytes = 256 << 10;

struct Copy {
  Key key;
  std::string ttl_ms;
  std::string payload;
  // This form is tried if the target refuses `payload`. It is empty if there is no other form.
  std::string valkey_payload;
};

Bytes trailer_of(const Entry& entry) { return entry.has_map_ttl() ? rdb::kMapTtlAux : Bytes(); }

// Redis and Valkey serialize a hash with field TTLs differently. Returns Valkey's form for such a
// hash, and an empty string for any other value.
std::string valkey_payload(Bytes payload, const Entry& entry, int64_t now_ms) {
  constexpr uint16_t kValkeyVersion = 80;
  if (static_cast<rdb::ValueType>(payload[0]) != rdb::ValueType::kHashMetadata) return {};
  rdb::Writer out(rdb::LongTexts::kCompressed, rdb::Deadlines::kValkeyFields);
  out.needs_version(kValkeyVersion);
  rdb::kHashCodec.save(out, entry, now_ms);
  out.raw(trailer_of(entry));
  return out.finish();
}

// Returns nullopt if all members of the value have expired.
std::optional<Copy> copy_to_migrate(const Key& key, const Entry& entry, int64_t now_ms) {
  std::optional<std::string> payload =
      rdb::dump(entry, now_ms, listpack::Backlen::kWide, trailer_of(entry));
  if (!payload) return std::nullopt;
  const int64_t expiry_ms = entry.expiry_ms();
  const int64_t ttl_ms = expiry_ms == kNoExpiry ? 0 : std::max<int64_t>(expiry_ms - now_ms, 1);
  std::string other = valkey_payload(*payload, entry, now_ms);
  return Copy{key, std::to_string(ttl_ms), std::move(*payload), std::move(other)};
}

class Transfer {
 public:
  Transfer(Server& server, const KeyMigration& request, BlockingLink& link)
      : server_(server), migration_(request), link_(link) {
    std::set<Bytes> named;
    for (const std::string& name : request.keys) {
      const Key key(name);
      if (named.insert(name).second) wanted_[server.shards.index_of(key.position)].push_back(key);
    }
  }

  KeyMigrationResult run() {
    if (!has_some()) return {false, error_};
    if (!await_stores() || !connect()) return {true, error_};
    if (!migration_.copies) leave_rows_to_target();
    const bool disturbs_queries = moves_ordinary_keys();
    if (disturbs_queries) yield_to_queries();
    close_slots(true);
    // A script that began before the slots closed may still use any key (I23).
    sequencer().await_running_scripts();
    const bool is_drained = drain_outbox();
    if (disturbs_queries) server_.cluster.key_moves.begin_sending();
    for (const auto& [shard, keys] : wanted_) {
      if (is_drained) send(shard, keys);
    }
    for (const auto& [shard, keys] : stored_) remove(shard, keys);
    for (const auto& [shard, keys] : in_doubt_) remove(shard, rows_among(shard, keys));
    if (disturbs_queries) server_.cluster.key_moves.end_sending();
    close_slots(false);
    server_.resume_clients();
    return {true, error_};
  }

 private:
  using ByShard = std::map<size_t, std::vector<Key>>;

  bool fail(Bytes error) {
    if (error_.empty()) error_ = error;
    return false;
  }
  bool fail_by_target(const std::string& line) {
    return fail("ERR Target instance replied with error: " + line.substr(1));
  }
  bool may_go_on() {
    const bool stops = server_.lifecycle.phase() == Phase::kLastSave || server_.lifecycle.hurries();
    const bool has_role = server_.replication.role_epoch.load() == migration_.role_epoch;
    return (!stops && has_role) || fail(err::kMigrateInterrupted);
  }

  bool is_closed(const Key& key) const {
    return server_.cluster.slots.is_closed(slot_of(key.position));
  }

  // Returns whether the key has a write that its store has not got yet.
  // REQUIRES: its shard is held.
  bool is_unsent(const Key& key) const {
    return migration_.db == 0 && server_.shards.of(key.position).outbox.find(key.bytes) != nullptr;
  }

  // Waits until keys may leave this node (awaits_stores()). Strays, the keys that were left behind
  // in a lost slot, do not wait, since their slot has left already.
  bool await_stores() {
    if (!server_.cluster.shows_slots() ||
        migration_.if_exists == KeyMigration::IfExists::kKeepsTarget)
      return true;
    const int64_t until_ms = monotonic_clock_ms() + migration_.to.timeout_ms;
    while (awaits_stores(server_)) {
      if (monotonic_clock_ms() >= until_ms || !may_go_on()) return fail(err::kAwaitsFence);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return true;
  }

  // The target answers further queries of mirrors for these slots. Those that run here get a moment
  // to end, since they must begin again if they lose a row (F20).
  void leave_rows_to_target() {
    constexpr int64_t kQueriesMostMs = 1000;
    if (!server_.cluster.shows_slots() || !server_.maps.any_followed()) return;
    bool was_held = false;
    for (const auto& [shard, keys] : wanted_) {
      with_shard(server_, shard, [&, &keys = keys] {
        for (const Key& key : keys)
          was_held |= give_up_mirrored_slot(server_, slot_of(key.position));
      });
    }
    if (was_held) await_mirror_queries(server_, monotonic_clock_ms() + kQueriesMostMs);
  }

  // Returns whether a node of a cluster moves other keys than rows of mirrors (X14).
  bool moves_ordinary_keys() {
    if (!server_.cluster.shows_slots()) return false;
    if (!server_.write_guards.has(WriteGuard::kStores)) return true;
    bool has_one = false;
    for (const auto& [shard, keys] : wanted_) {
      with_shard(server_, shard, [&, &keys = keys] {
        for (const Key& key : keys) {
          const Store* const store = server_.maps.store_of_key(migration_.db, key.bytes);
          has_one |= store == nullptr || store->mirror == nullptr;
        }
      });
    }
    return has_one;
  }

  void yield_to_queries() {
    const int64_t until_ms = monotonic_clock_ms() + KeyMoves::kPauseMostMs;
    while (server_.cluster.key_moves.is_paused() && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }

  // Waits until the stores have all writes to these keys, because the target may write to a store
  // as soon as it has a key. No new writes come, since the slots are closed.
  bool drain_outbox() {
    if (server_.stores.all().empty()) return true;
    const int64_t until_ms = monotonic_clock_ms() + migration_.to.timeout_ms;
    bool has_unsent = false;
    server_.stores.begin_drain({});
    for (const auto& [shard, keys] : wanted_) {
      do {
        if (has_unsent) std::this_thread::sleep_for(std::chrono::milliseconds(1));
        server_.stores.wake_all();
        with_shard(server_, shard, [&, &keys = keys] {
          has_unsent = std::ranges::any_of(keys, [&](const Key& key) { return is_unsent(key); });
        });
      } while (has_unsent && monotonic_clock_ms() < until_ms && may_go_on());
      if (has_unsent) break;
    }
    server_.stores.end_drain({});
    return (!has_unsent && await_backups(until_ms)) || fail(err::kMigrateUnsent);
  }

  // Waits until the backups know that the outbox entries are gone. A successor that still had a
  // key's entry would keep that key and accept writes to it, which the target's copy would then
  // hide.
  bool await_backups(int64_t until_ms) {
    const BackupState& backups = server_.backups;
    if (!backups.gates_replies.load()) return true;
    const uint64_t position = server_.aof.log->appended();
    while (backups.fate_of(position) == BackupState::Fate::kWaits &&
           monotonic_clock_ms() < until_ms && may_go_on())
      std::this_thread::sleep_for(std::chrono::microseconds(100));
    const BackupState::Fate fate = backups.fate_of(position);
    return fate == BackupState::Fate::kLeaves || fate == BackupState::Fate::kUnbacked ||
           fail(err::kMigrateUnbacked);
  }

  bool has_some() {
    return std::ranges::any_of(wanted_, [this](const auto& of_shard) {
      Keyspace& keyspace = server_.shards[of_shard.first]->keyspace;
      bool found = false;
      with_shard(server_, of_shard.first, [&] {
        for (const Key& key : of_shard.second)
          found = found || keyspace.peek(migration_.db, key) || is_unsent(key);
      });
      return found;
    });
  }

  bool ask(const std::vector<Bytes>& argv) {
    link_.add(argv);
    if (!link_.flush()) return fail(err::kMigrateWrite);
    const std::optional<std::string> line = link_.read_status();
    if (!line) return fail(err::kMigrateRead);
    return *line == "+OK" || fail_by_target(*line);
  }

  // Connects, logs in and selects the database. It awaits each reply, so that no key goes into the
  // wrong database.
  bool connect() {
    using enum BlockingLink::Opening;
    // Without TLS, Redis notices a refused connection only when it writes. Tools expect that error
    // text.
    if (const BlockingLink::Opening opening = link_.open(migration_.to); opening != kDone)
      return fail(opening == kRefused && !migration_.to.tls ? err::kMigrateWrite
                                                            : err::kMigrateConnect);
    const std::vector<std::string>& auth = migration_.login.request();
    if (!auth.empty() && !ask(std::vector<Bytes>(auth.begin(), auth.end()))) return false;
    if (link_.db != migration_.target_db && !ask({"SELECT", std::to_string(migration_.target_db)}))
      return false;
    link_.db = migration_.target_db;
    return true;
  }

  // A command that began before its slot closed holds its shard, so it ends before serialize()
  // begins.
  void close_slots(bool closed) {
    for (const auto& [shard, keys] : wanted_) {
      for (const Key& key : keys) server_.cluster.slots.set_closed(slot_of(key.position), closed);
    }
    server_.cluster.migrator->count_closed(closed);
  }

  void send(size_t shard, std::span<const Key> left) {
    ReadAhead ahead;
    std::span<const Key> loaded;
    while (!(loaded.empty() && left.empty()) && link_.is_open() && may_go_on()) {
      if (loaded.empty()) loaded = read_ahead(shard, left, ahead);
      MemoryReservation memory;
      restore(restore(adapt_streams(serialize(shard, loaded, memory))));
    }
  }

  // Takes some keys off the front of `left`, and loads those of their values that are cold.
  std::span<const Key> read_ahead(size_t shard, std::span<const Key>& left, ReadAhead& ahead) {
    if (server_.tier == nullptr) return std::exchange(left, {});
    const Keyspace& keyspace = server_.shards[shard]->keyspace;
    size_t count = 0;
    ahead.clear();
    with_shard(server_, shard, [&] {
      while (count < std::min(left.size(), kMigrateBatchKeys) && !ahead.is_full()) {
        if (const Entry* const entry = keyspace.reader(migration_.db).find(left[count++]))
          ahead.add(keyspace, *entry);
      }
    });
    ahead.load();
    return std::exchange(left, left.subspan(count)).first(count);
  }

  // Serializes a batch of keys, and removes them from the front of `left`.
  std::vector<Copy> serialize(size_t shard, std::span<const Key>& left, MemoryReservation& memory) {
    Keyspace& keyspace = server_.shards[shard]->keyspace;
    std::vector<Copy> copies;
    with_shard(server_, shard, [&] {
      const int64_t now_ms = keyspace.now_ms();
      for (size_t bytes = 0;
           !left.empty() && copies.size() < kMigrateBatchKeys && bytes < kBatchBytes;
           left = left.subspan(1)) {
        ASSERT(is_closed(left.front()));  // I23
        const Found found = keyspace.peek(migration_.db, left.front());
        if (!found) continue;
        const MaterializedEntry whole(keyspace, *found.entry);
        if (!whole) {
          const UnreadableValue unread(left.front().bytes, whole.fault());
          if (!unread.evict(keyspace, migration_.db)) fail(unread.error());
        } else if (!memory.take(rdb::dump_memory_bytes(*whole) + rdb::plain_dump_bytes(*whole))) {
          fail(no_spare_memory_error());  // The link's buffer takes a copy too.
        } else if (std::optional<Copy> copy = copy_to_migrate(left.front(), *whole, now_ms)) {
          bytes += copy->payload.size();
          copies.push_back(std::move(*copy));
        }
      }
    });
    return copies;
  }

  // A target accepts a stream with the wrong width of backlen, and crashes when it reads it. So it
  // is asked for its version if a stream depends on that. Without an answer the stream stays here.
  std::vector<Copy> adapt_streams(std::vector<Copy> copies) {
    std::vector<Copy> adapted;
    for (Copy& copy : copies) {
      if (rdb::is_ambiguous_stream(copy.payload)) {
        if (!target_info_ && !read_target_info()) continue;
        copy.payload = rdb::payload_for_server(copy.payload, *target_info_);
      }
      adapted.push_back(std::move(copy));
    }
    return link_.is_open() ? std::move(adapted) : std::vector<Copy>();
  }

  bool read_target_info() {
    constexpr ReplyLimits kInfoLimits = {.bulk_bytes_max = 1 << 20};
    const Bytes argv[] = {"INFO", "server"};
    if (!link_.is_open()) return false;
    link_.add(argv);
    if (!link_.flush()) return fail(err::kMigrateWrite);
    const std::optional<ParsedReply> info = link_.read_reply(kInfoLimits);
    if (!info) return fail(err::kMigrateRead);
    if (!info->is(ParsedReply::Kind::kBulk)) return fail_by_target("-" + std::string(info->text));
    target_info_ = info->text;
    return true;
  }

  // Sends RESTORE for each copy. Returns the refused ones that can be retried in Valkey's form.
  std::vector<Copy> restore(std::vector<Copy> copies) {
    using enum KeyMigration::IfExists;
    const Bytes command = server_.cluster.shows_slots() ? "RESTORE-ASKING" : "RESTORE";
    for (const Copy& copy : copies) {
      const Bytes argv[] = {command, copy.key.bytes, copy.ttl_ms, copy.payload, "REPLACE"};
      link_.add(std::span(argv).first(migration_.if_exists == kReplaces ? 5 : 4));
    }
    bool is_linked = link_.flush() || fail(err::kMigrateWrite);
    std::vector<Copy> refused;
    for (Copy& copy : copies) {
      const std::optional<std::string> line = is_linked ? link_.read_status() : std::nullopt;
      if (!line || line->starts_with("-INDETERMINATE"))
        in_doubt_[server_.shards.index_of(copy.key.position)].push_back(copy.key);
      if (!line) {
        is_linked = fail(err::kMigrateRead);
      } else if (*line == "+OK" ||
                 (migration_.if_exists == kKeepsTarget && line->starts_with("-BUSYKEY"))) {
        if (!migration_.copies)
          stored_[server_.shards.index_of(copy.key.position)].push_back(copy.key);
      } else if (line->starts_with("-ERR") && !copy.valkey_payload.empty()) {
        refused.push_back({copy.key, copy.ttl_ms, std::move(copy.valkey_payload), {}});
      } else {
        fail_by_target(*line);
      }
    }
    return is_linked ? refused : std::vector<Copy>();
  }

  // Returns which of these unconfirmed keys must be removed here anyway. The target may have a copy
  // of them. If they changed here and were then evicted, ASK would lead to that older copy. So the
  // keys that a store has are removed now, since the target can load them from there.
  std::vector<Key> rows_among(size_t shard, std::vector<Key> keys) {
    if (migration_.copies) return {};
    with_shard(server_, shard, [&] {
      std::erase_if(keys, [&](const Key& key) {
        const Store* const store = server_.maps.store_of_key(migration_.db, key.bytes);
        return store == nullptr || !store->writes() ||
               server_.cluster.slots.state(slot_of(key.position)) != SlotState::kMigrating;
      });
    });
    return keys;
  }

  // Removing keys is a write, so it waits while writes are paused.
  void remove(size_t shard, std::span<const Key> keys) {
    constexpr std::chrono::milliseconds kPausePoll{1};
    for (const Key& key : keys) ASSERT(is_closed(key));  // so no command has changed it (I23)
    for (bool waits = !keys.empty(); waits;) {
      with_shard(server_, shard, [&](Effects* effects) {
        const bool may = may_go_on();
        waits = may && server_.pauses_writes(monotonic_clock_ms());
        if (!may || waits) return;
        for (const Key& key : keys)
          remove_key(server_, migration_.db, key, effects, Notifies::kYes);
      });
      if (waits) std::this_thread::sleep_for(kPausePoll);
    }
  }

  Server& server_;
  const KeyMigration& migration_;
  BlockingLink& link_;
  ByShard wanted_;
  ByShard stored_;    // the keys that the target has stored, and that are to be removed here
  ByShard in_doubt_;  // sent, but the target has neither confirmed nor refused them
  std::optional<std::string> target_info_;  // its reply to INFO server
  std::string error_;
};

}  // namespace

KeyMigrationResult migrate(Server& server, const KeyMigration& migration, BlockingLink& link) {
  return Transfer(server, migration, link).run();
}

}  // namespace cobnut
