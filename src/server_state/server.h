// The state that all threads share. main/run_server.cc builds it before the loops start, and it
// lives until all of them have ended.
#pragma once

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
#include "server_state/compression.h"
#include "server_state/eviction_hints.h"
#include "server_state/extended_streams.h"
#include "server_state/group_records.h"
#include "server_state/hot_keys/state.h"
#include "server_state/lifecycle.h"
#include "server_state/loop_waker.h"
#include "server_state/maps.h"
#include "server_state/module_keys.h"
#include "server_state/replication.h"
#include "server_state/saver.h"
#include "server_state/search_indexes.h"
#include "server_state/set_dueling.h"
#include "server_state/side_data.h"
#include "server_state/stores.h"
#include "server_state/sums.h"
#include "server_state/users.h"
#include "server_state/write_guards.h"
#include "shard/shard_map.h"

namespace cobnut {

class TierCollector;

struct Server {
  Server(Options initial, size_t loop_count)
      : pages(initial.memory_page_size),
        hot_keys(loop_count),
        options(std::move(initial), loop_count),
        counters(loop_count),
        stats(loop_count + 1) {}

  PagePool pages;  // any thread; first, since the shards give their pages back to it

  // fixed after construction
  std::string run_id;  // 40 hex digits, new at each start (INFO run_id)
  std::string executable;
  bool supervised = false;  // systemd is told of the start
  ConfigSource config_source;
  int64_t started_ms = 0;            // monotonic
  uint64_t memory_at_start = 0;      // The empty shards use so many bytes.
  std::shared_ptr<tier::Tier> tier;  // nullptr: no tier-dir. It outlives the stubs of the shards
  TierCollector* tier_collector = nullptr;
  const uint64_t machine_bytes = available_memory();  // The limit of a container lowers it.
  ShardMap shards;
  Sums sums{shards};
  std::vector<Mailbox*> loops;
  std::vector<LoopWaker*> wakers;  // Each loop adds its own.

  // any thread
  Pauses pauses;             // read by every command, hardly ever written
  WriteGuards write_guards;  // the same
  HotKeyState hot_keys;      // the same
  ClientPause client_pause{pauses};
  SlowScripts slow_scripts{pauses};
  ChangeListeners change_listeners;
  PublishedOptions options;
  Clients clients;
  MemoryBudget budget;
  SetDueling dueling;
  EvictionHints eviction_hints;
  Maps maps{*this};
  Compression compression{*this};
  std::vector<LoopCounters> counters;  // Each loop writes its own.
  std::vector<LoopStats> stats;        // The same. The last one counts the commands from a master.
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
  ReplicationState replication;
  // The alignment keeps it off the cache line of the replication counters, which change often.
  alignas(64) ModuleKeys module_keys{replication};
  ExtendedStreams extended_streams;
  BackupState backups{aof};
  SideDataList side_data;
  GroupRecords& group_records = side_data.add(std::make_unique<GroupRecords>());
  Lifecycle lifecycle;
  CurrentTls tls;
  // Begins a shutdown, and returns at once. `done` is called once, on any thread. It gets false if
  // the server keeps running.
  std::function<void(const ShutdownFlags&, std::function<void(bool ends)> done)> shutdown;
  std::function<bool()> abort_shutdown = [] { return false; };  // false: there is none
  // CONFIG SET calls this, under the lock of `options`, so that the process does at once what the
  // new options ask for: other listeners, more file descriptors. An error becomes the reply;
  // everything is then as before.
  std::function<Status(const Options& before, const Options& after)> apply;
  // Makes the client's loop look at its alerts soon, even if the client is silent.
  std::function<void(ClientInfo&)> kick;
  Users users{*this, options.current()};
  ClusterState cluster;  // late, since it is large
  QueryBudget query_budget;
  std::unique_ptr<SearchIndexes> search = std::make_unique<SearchIndexes>();
  Stores stores{*this};  // last, since its threads use all the others

  // Each calls its namesake in every loop's LoopWaker.
  void resume_clients();
  void positions_moved();
  void refuse_queued();
  // Whether every client's write has to wait now. Then nobody else may change a key either.
  bool pauses_writes(int64_t now_ms);
  // Whether this node may change its group's data by itself: it is a master that serves. In a
  // cluster it has slots and a lease, so it does not just wait for an election.
  bool leads(int64_t now_ms) const;
  bool has_slots() const;  // An import counts too. REQUIRES: cluster mode
  // The client runs nothing more, is no longer listed, and is closed soon. Any thread.
  void kill(ClientInfo& client);
  void use_tier(std::shared_ptr<tier::Tier> opened);  // REQUIRES: the shards have no key yet
  // budget.used(), and what the shards have not published yet.
  uint64_t used_memory() const;
  size_t query_memory_limit() const;  // It limits query_budget, and reads the options (I21).
  // Gives the shards the slack that maxmemory allows. REQUIRES: all are held, or no loop runs.
  void follow_maxmemory();
  void follow_import_mode();      // REQUIRES: the same
  uint64_t commands_run() const;  // by all loops
  template <typename Field>
  uint64_t sum(Field LoopCounters::*field) const {
    uint64_t total = 0;
    for (const LoopCounters& loop : counters) total += (loop.*field).get();
    return total;
  }
};

}  // namespace cobnut
