// The state that all threads share. main/run_server.cc builds it before the loops start, and it
// lives until all of them have ended.
//
// Hundreds of sources include this file. So it only declares the parts that commands seldom use,
// and holds them by pointers. A source that uses such a part includes its header.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/machine_memory.h"
#include "clients/channels.h"
#include "clients/client_pause.h"
#include "clients/clients.h"
#include "clients/monitors.h"
#include "clients/notifications.h"
#include "clients/pauses.h"
#include "clients/slow_scripts.h"
#include "clients/tracking.h"
#include "command_api/changes/change_listeners.h"
#include "config/published.h"
#include "config/rewrite.h"
#include "io/current_tls.h"
#include "keyspace/values/entry.h"
#include "memory/budget.h"
#include "memory/pages.h"
#include "memory/query_budget.h"
#include "metrics/command_log.h"
#include "metrics/command_stats.h"
#include "metrics/counters.h"
#include "metrics/latency_monitor.h"
#include "metrics/rates.h"
#include "server_state/append_only_log.h"
#include "server_state/backup_state.h"
#include "server_state/cluster_state.h"
#include "server_state/hot_keys/state.h"
#include "server_state/lifecycle.h"
#include "server_state/maps.h"
#include "server_state/replica_set_records.h"
#include "server_state/replication.h"
#include "server_state/saver.h"
#include "server_state/search_indexes.h"
#include "server_state/side_data.h"
#include "server_state/sums.h"
#include "server_state/users.h"
#include "shard/shard_map.h"

namespace cobnut {

class Archive;
class Compression;
class MemoryCurves;
class SettingsKeeper;
class Stores;
class TierCollector;

// How other threads wake the clients of one loop. The loop's executor implements it. Each function
// posts a message and returns at once. Any thread.
class LoopWaker {
 public:
  // A reason to wait may have ended. Requests and replies that wait are checked again.
  virtual void resume_clients() = 0;
  // The disk, the backups or the replicas have confirmed more changes, or replies no longer have to
  // wait for them.
  virtual void positions_moved() = 0;
  // A script is slow, or all keys are being replaced. Commands that wait for a shard are refused.
  virtual void refuse_queued() = 0;

 protected:
  ~LoopWaker() = default;
};

// The conditions that may refuse a write. The guards share one atomic word, so a write checks
// all of them with one load. executor/admission/admission.cc finds the error, if any. Any thread.
enum class WriteGuard : uint8_t {
  kSaver,         // the last save has failed
  kLog,           // the disk of the append-only log is full or has failed
  kReplication,   // this server is a read-only replica, or lacks replicas
  kBackups,       // the backups have not answered for too long
  kMaps,          // some map has a limit
  kStores,        // some map has a store
  kTier,          // values may be cold. This refuses no write, and only counts for has_gates()
  kEventDetails,  // notifications name fields or overwrites. This refuses no write either
};

class WriteGuards {
 public:
  bool any() const {
    const uint32_t harmless = bit_of(WriteGuard::kTier) | bit_of(WriteGuard::kEventDetails);
    return (word_.load(std::memory_order_relaxed) & ~harmless) != 0;
  }
  // Whether stores or notifications have to look at the keys of a write before it runs.
  bool needs_old_values() const {
    return (word_.load() & (bit_of(WriteGuard::kStores) | bit_of(WriteGuard::kEventDetails))) != 0;
  }
  // Whether a request may have to wait for a value from a store or the tier.
  bool has_gates() const {
    return (word_.load() & (bit_of(WriteGuard::kStores) | bit_of(WriteGuard::kTier))) != 0;
  }
  bool has(WriteGuard guard) const { return (word_.load() & bit_of(guard)) != 0; }
  void set(WriteGuard guard, bool on) {
    on ? word_.fetch_or(bit_of(guard)) : word_.fetch_and(~bit_of(guard));
  }

 private:
  static constexpr uint32_t bit_of(WriteGuard guard) { return 1U << static_cast<int>(guard); }

  std::atomic<uint32_t> word_{0};
};

// What a round of evictions or demotions has learned about many shards, so that later rounds need
// not read them again (executor/eviction/). A stale hint only makes a choice worse, and never
// causes a write to be refused. Any thread.
struct alignas(64) EvictionHints {
  // The largest map without a limit, the largest with a limit, and the largest tiered one. These
  // maps give up memory at maxmemory.
  std::atomic<MapNumber> largest_unlimited{kNoMap}, largest_limited{kNoMap}, largest_tiered{kNoMap};
  // Until this monotonic time, the tierable values of a map count as too few to demote. kNoMap
  // stands for maxmemory.
  std::array<std::atomic<int64_t>, kMapNumbers> keeps_values_until_us{};
};

// What settings/ tells the lower layers. Any thread.
struct SettingsState {
  SettingsKeeper* keeper = nullptr;  // fixed before the loops start; nullptr in tests
  // It stands for the version of the kept settings, and is 0 without keep-settings.
  std::atomic<uint64_t> fingerprint{0};
  std::atomic<uint64_t> kept{0}, unapplied{0};  // how many settings are kept; and not in force
  // How far the changes that commands have put into force are saved. Their replies wait for that.
  enum class Saving : uint8_t { kDone, kPending, kOverdue, kFailed };
  std::atomic<Saving> saving{Saving::kDone};
};

struct Server {
  Server(Options initial, size_t loop_count);
  ~Server();

  PagePool pages;  // Any thread. It is the first member, since the shards return their pages to it.

  // fixed after construction
  std::string run_id;  // 40 hex digits, new at each start (INFO run_id)
  std::string executable;
  bool supervised = false;  // Whether systemd is notified of the start.
  ConfigSource config_source;
  int64_t started_ms = 0;            // Monotonic time of the start.
  uint64_t memory_at_start = 0;      // Bytes that the empty shards use.
  std::shared_ptr<tier::Tier> tier;  // nullptr without tier-dir. It outlives the shards' stubs.
  TierCollector* tier_collector = nullptr;
  const uint64_t machine_bytes = available_memory();  // The limit of a container lowers it.
  ShardMap shards;
  Sums sums{shards};
  std::vector<Mailbox*> loops;
  std::vector<LoopWaker*> wakers;  // Each loop adds its own.

  // any thread
  // Commands read the next four members all the time, and they are hardly ever written.
  Pauses pauses;
  WriteGuards write_guards;
  std::atomic<bool> gathers_clients{false};  // net/gathering/README.md
  HotKeyState hot_keys;
  ClientPause client_pause{pauses};
  SlowScripts slow_scripts{pauses};
  ChangeListeners change_listeners;
  PublishedOptions options;
  Clients clients;
  MemoryBudget budget;
  EvictionHints eviction_hints;
  Maps maps{*this};
  const std::unique_ptr<MemoryCurves> owned_curves;
  MemoryCurves& curves = *owned_curves;
  const std::unique_ptr<Compression> owned_compression;
  Compression& compression = *owned_compression;
  std::vector<LoopCounters> counters;  // Each loop writes its own.
  std::vector<LoopStats> stats;  // One for each loop, and a last one for commands from a master.
  Samples samples;
  CommandLogs command_logs;
  LatencyMonitor latency;
  Monitors monitors;
  Channels channels{[this] { resume_clients(); }};
  Notifications notifications{options, change_listeners, channels};
  Tracking tracking{shards, options, change_listeners, channels,
                    [this](const ClientInfo& client) { return users.newest_of(client); }};
  SaveState saving;
  AppendOnlyLogState aof;
  Archive* archive = nullptr;  // fixed before the loops start; nullptr in tests
  SettingsState settings;
  ReplicationState replication;
  // The alignment keeps this member off the cache line of the busy replication counters.
  alignas(64) BackupState backups{aof};
  SideDataList side_data;
  ReplicaSetRecords& replica_set_records = side_data.add(std::make_unique<ReplicaSetRecords>());
  Lifecycle lifecycle;
  CurrentTls tls;
  // Begins a shutdown, and returns at once. `done` is called once, on any thread. It gets false if
  // the server keeps running.
  std::function<void(const ShutdownFlags&, std::function<void(bool ends)> done)> shutdown;
  // Cancels a shutdown. Returns false if there is none to cancel.
  std::function<bool()> abort_shutdown = [] { return false; };
  // Applies new options to the process, such as other listeners or more file descriptors. CONFIG
  // SET calls it under the lock of `options`. An error becomes the reply, and nothing changes then.
  std::function<Status(const Options& before, const Options& after)> apply;
  // Makes the client's loop look at its alerts soon, even if the client is silent.
  std::function<void(ClientInfo&)> kick;
  Users users{*this, options.current()};
  ClusterState cluster;  // Declared late, since it is large.
  QueryBudget query_budget;
  std::atomic<bool> has_http_port{false};  // http-port is set, and could be opened
  std::unique_ptr<SearchIndexes> search = std::make_unique<SearchIndexes>();
  // It is declared last, since its threads use all other members.
  const std::unique_ptr<Stores> owned_stores;
  Stores& stores = *owned_stores;

  // These three call the function of the same name in every loop's LoopWaker.
  void resume_clients();
  void positions_moved();
  void refuse_queued();
  // Whether every client's write has to wait now. Then nobody else may change a key either.
  bool pauses_writes(int64_t now_ms);
  bool hands_over() const;  // Whether writes are paused so that a replica can take over.
  // Whether this node may change its group's data by itself: it is a master that serves. In a
  // cluster it has slots and a lease, so it does not just wait for an election.
  bool leads(int64_t now_ms) const;
  // Whether this node owns or imports a slot. REQUIRES: cluster mode
  bool has_slots() const;
  // Kills a client. It runs nothing more, is no longer listed, and is closed soon. Any thread.
  void kill(ClientInfo& client);
  void use_tier(std::shared_ptr<tier::Tier> opened);  // REQUIRES: the shards have no key yet
  // Returns budget.used() plus the bytes that the shards have not published yet.
  uint64_t used_memory() const;
  // Returns the limit of query_budget. It reads the options (I21).
  size_t query_memory_limit() const;
  // Gives the shards the slack that maxmemory allows (memory/budget.h).
  // REQUIRES: all shards are held, or no loop runs.
  void follow_maxmemory();
  // Passes the option import-mode on to the shards. REQUIRES: all shards are held, or no loop runs.
  void follow_import_mode();
  // Passes the option notify-keyspace-events on. REQUIRES: the same.
  void follow_notifications() {
    notifications.follow_options();
    write_guards.set(WriteGuard::kEventDetails,
                     notifications.notifies_overwrites() || notifications.notifies_subkeys());
  }
  uint64_t commands_run() const;  // Returns the total over `stats`.
  template <typename Field>
  uint64_t sum(Field LoopCounters::*field) const {
    uint64_t total = 0;
    for (const LoopCounters& loop : counters) total += (loop.*field).get();
    return total;
  }
};

}  // namespace cobnut
