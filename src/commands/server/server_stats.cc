#include "commands/server/server_stats.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <bitset>

#include "base/build_id.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "base/own_program.h"
#include "base/text.h"
#include "cluster/key_migration/key_migrator.h"
#include "command_api/table.h"
#include "commands/server/memory_sample.h"
#include "config/option_table.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/collection.h"
#include "script/script_running.h"
#include "server_state/cluster.h"
#include "server_state/hot_keys/tracker.h"
#include "server_state/slot_migrations.h"
#include "shard/shard_sum.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

void gather_process(const Server& server, MetricFacts& facts) {
  utsname name{};
  uname(&name);
  facts.os = std::string(name.sysname) + " " + name.release + " " + name.machine;
  Result<std::string> program = own_program_path();
  facts.executable = program ? *program : server.executable;
  facts.config_file = server.config_source.path;
  facts.run_id = server.run_id;
  static const std::string id = build_id();
  facts.build_id = id;
  facts.supervised = server.supervised;
  facts.process_id = getpid();
  facts.uptime_s = (monotonic_clock_ms() - server.started_ms) / 1000;
  facts.started_s = facts.wall_us / 1'000'000 - facts.uptime_s;
  facts.loops = server.loops.size();
  facts.shards = server.shards.size();
}

void gather_cpu(MetricFacts& facts) {
  rusage self{}, children{};
  getrusage(RUSAGE_SELF, &self);
  getrusage(RUSAGE_CHILDREN, &children);
  facts.cpu_user_s = seconds(self.ru_utime);
  facts.cpu_system_s = seconds(self.ru_stime);
  facts.cpu_user_children_s = seconds(children.ru_utime);
  facts.cpu_system_children_s = seconds(children.ru_stime);
}

void gather_scripts(MetricFacts& facts) {
  facts.scripts = script_store().count();
  facts.script_bytes = script_store().bytes() + interpreter_bytes();
  facts.scripts_evicted = script_store().evicted();
  for (const auto& [name, library] : function_store().all()) {
    facts.libraries++;
    facts.functions += library->functions.size();
  }
}

void gather_saving(const Saving& saving, MetricFacts& facts) {
  facts.loading_began_s = saving.loading_began_s.load();
  facts.loading_bytes = saving.loading_bytes.load();
  facts.loaded_bytes = facts.loading ? saving.loaded_bytes.load() : facts.loading_bytes;
  facts.loading_used_memory = saving.loading_used_memory.load();
  facts.saving = saving.running.load() || saving.snapshot_runs.load();
  facts.last_load_keys = saving.keys_loaded.load();
  facts.last_load_expired = saving.keys_expired.load();
  facts.last_save_ok = saving.last_ok.load();
  facts.last_save_s = saving.last_save_s.load();
  facts.last_save_took_s = saving.last_took_s.load();
  if (facts.saving) facts.save_takes_s = wall_clock_ms() / 1000 - saving.began_s.load();
  facts.saves = saving.saves.load();
  facts.save_value_bytes = saving.buffers.values.load();
  facts.save_name_bytes = saving.buffers.names.load();
  facts.changes_since_save = facts.changes - std::min(facts.changes, saving.changes_saved.load());
}

void gather_log(const AppendOnlyLogState& data_log, MetricFacts& facts) {
  facts.log_on = data_log.on.load();
  facts.log_write_ok = data_log.write_ok.load();
  facts.log_bytes = data_log.bytes.load();
  facts.log_base_bytes = data_log.base_bytes.load();
  facts.log_base_entry_bytes = data_log.base_entry_bytes.load();
  if (facts.log_on) facts.log_waiting_bytes = data_log.log->waiting();
  facts.log_copied = data_log.copied.load();  // first, so that it is a part of what was written
  facts.log_written = data_log.written.load();
  facts.log_kept_files = data_log.kept_files.load();
  facts.log_files = data_log.files.load();
  facts.log_slow_syncs = data_log.slow_syncs.load();
  // A cycle that is about to begin counts: clients wait for the end of what they have asked for.
  facts.log_cycle_scheduled = data_log.cycle_scheduled.load();
  facts.log_cycle_runs = facts.log_cycle_scheduled || data_log.cycle_runs.load();
  facts.log_cycle_ok = data_log.cycle_ok.load();
  facts.log_cycles = data_log.cycles.load();
  facts.log_cycle_took_s = data_log.cycle_took_s.load();
  if (data_log.cycle_runs.load()) {
    facts.log_cycle_takes_s = wall_clock_ms() / 1000 - data_log.cycle_began_s.load();
    facts.log_cycle_copied = data_log.copied.load() - data_log.copied_before.load();
  }
}

void gather_replication(const Server& server, MetricFacts& facts) {
  if (server.replication.replication == nullptr) return;
  const ReplicationStats now = server.replication.replication->facts();
  const Options& options = server.options.current();
  facts.replication_id = now.id;
  facts.second_replication_id = now.second_id;
  facts.replication_offset = now.offset;
  facts.second_replication_offset = now.second_offset;
  facts.stop_left_ms = now.stop_left_ms;
  facts.master_commands_failed = now.failed_commands;
  // In the order of ReplicaState.
  constexpr const char* kStates[] = {"wait_bgsave", "send_bulk", "online"};
  for (const ReplicaStats& replica : now.replicas) {
    facts.replicas.push_back({.address = replica.address,
                              .state = kStates[static_cast<size_t>(replica.state)],
                              .port = replica.port,
                              .offset = std::max<int64_t>(replica.offset, 0),
                              .lag_s = replica.silent_ms / 1000});
    facts.replicas_good +=
        replica.has_keys() && replica.silent_ms <= options.min_replicas_max_lag * 1000;
  }
  facts.replicas_wanted = options.min_replicas_to_write;
  facts.failover_state = now.handover;
  facts.has_backlog = now.has_backlog;
  facts.backlog_begin = now.backlog_begin;
  facts.backlog_bytes = now.backlog_bytes;
  facts.backlog_size = options.repl_backlog_size;
  facts.backlog_memory = now.backlog_memory;
  facts.backlog_disk_bytes = now.backlog_disk_bytes;
  if (!now.replicas.empty())
    facts.replicas_memory = now.backlog_memory - std::min(now.backlog_memory, facts.backlog_size);
  const ReplicationCounts& counts = server.replication.counts;
  facts.syncs_full = counts.syncs_full.load();
  facts.syncs_partial = counts.syncs_partial.load();
  facts.syncs_refused = counts.syncs_refused.load();
  facts.replication_input_bytes = counts.input_bytes.load();
  facts.replication_output_bytes = counts.output_bytes.load();
  if (now.link == LinkState::kNone) return;
  facts.replica = {.master_host = now.master_host,
                   .master_port = now.master_port,
                   .master_silent_s = now.silent_s,
                   .link_down_s = now.down_s,
                   .link_is_up = now.link == LinkState::kConnected,
                   .syncs = now.link == LinkState::kSync,
                   .read_offset = now.read_offset,
                   .sync_bytes = now.sync_bytes,
                   .sync_read_bytes = now.sync_read_bytes,
                   .sync_silent_s = now.sync_silent_s,
                   .priority = options.replica_priority,
                   .read_only = options.replica_read_only,
                   .announced = options.replica_announced,
                   .link_errors = now.link_errors};
}

void gather_backups(const Server& server, MetricFacts::Cluster& node) {
  const auto add = [](std::string& list, const std::string& item) {
    list += (list.empty() ? "" : ",") + item;
  };
  const BackupStats backups = server.backups.facts();
  for (const BackupStats::Copy& copy : backups.copies)
    add(node.copies_behind, copy.id + "=" + std::to_string(copy.behind_bytes));
  for (const std::string& id : backups.waits_for) add(node.waits_for, id);
  node.roster = backups.roster;
  node.backups_missing = backups.backups_missing;
  node.other_backup_counts = backups.other_backup_counts;
  node.is_settled = backups.is_settled;
  node.is_whole = backups.is_whole;
  node.replies_without_backup = server.backups.replies_without_backup.load();
}

void gather_cluster(const Server& server, MetricFacts& facts) {
  if (server.cluster.migrator != nullptr) facts.migrate_links = server.cluster.migrator->links();
  if (!facts.cluster_enabled) return;
  const BusStats bus = server.cluster.cluster->bus_stats();
  facts.cluster_links = bus.links.size();
  facts.cluster_link_bytes = bus.queued_bytes;
  facts.cluster.serves = !server.cluster.is_down.load() &&
                         monotonic_clock_ms() < server.cluster.serves_until_ms.load();
  gather_backups(server, facts.cluster);
  if (const SlotMigrations* mover = server.cluster.cluster->mover())
    facts.cluster.moves = mover->active();
}

void gather_channels(Server& server, MetricFacts& facts) {
  facts.clients_subscribed = server.channels.clients();
  facts.clients_tracked = server.tracking.clients();
  facts.tracked_keys = server.tracking.keys();
  facts.tracked_readers = server.tracking.readers();
  facts.tracked_prefixes = server.tracking.prefixes();
  facts.channels = server.channels.count(ChannelKind::kChannel);
  facts.patterns = server.channels.count(ChannelKind::kPattern);
  facts.shard_channels = server.channels.count(ChannelKind::kShardChannel);
}

void gather_pause(const Server& server, MetricFacts& facts) {
  const ClientPause::State pause = server.pause.state(monotonic_clock_ms());
  facts.paused_actions = pause.kind == ClientPause::Kind::kNone     ? "none"
                         : pause.kind == ClientPause::Kind::kWrites ? "write"
                                                                    : "all";
  facts.pause_left_ms = pause.left_ms;
}

void gather_memory(Server& server, MetricFacts& facts) {
  const MemorySample sample = sample_memory(facts.keyspace_bytes);
  const HeapStats& heap = sample.heap;
  facts.compression_overhead = server.compression.overhead_bytes();
  facts.withheld_bytes = server.budget.withheld();
  facts.pages_mapped = server.pages.mapped_bytes();
  facts.pages_free = server.pages.free_bytes();
  facts.pages_resting = server.pages.resting_bytes();
  const uint64_t in_spans = facts.pages_mapped - std::min(facts.pages_mapped, facts.pages_free);
  facts.allocator_active = heap.active + in_spans;
  facts.allocator_resident = heap.resident + in_spans + facts.pages_resting;
  // Spans of tables are full.
  const uint64_t waste = facts.pool_held - std::min(facts.pool_held, facts.pool_used);
  facts.allocator_allocated = heap.allocated + in_spans - std::min(in_spans, waste);
  facts.process_resident = sample.resident;
  facts.process_resident_peak = sample.resident_peak;
  facts.machine_bytes = sample.machine_bytes;
  facts.memory_at_start = server.memory_at_start;
  server.samples.note_memory(facts.keyspace_bytes);
  facts.memory_peak = server.samples.memory_peak.load(std::memory_order_relaxed);
}

void gather_samples(const Samples& samples, MetricFacts& facts) {
  facts.commands_per_s = samples.commands.per_second();
  facts.input_bytes_per_s = samples.input_bytes.per_second();
  facts.output_bytes_per_s = samples.output_bytes.per_second();
  facts.clients_evicted = samples.clients_evicted.load(std::memory_order_relaxed);
  facts.exceeded_ms = samples.exceeded_ms.load(std::memory_order_relaxed);
  facts.exceeded_total_ms =
      facts.exceeded_ms + samples.exceeded_before_ms.load(std::memory_order_relaxed);
}

void gather_query_memory(const Server& server, MetricFacts& facts) {
  const QueryBudget::Stats stats = server.query_budget.stats();
  facts.query_bytes = stats.bytes;
  facts.query_bytes_peak = stats.bytes_peak;
  facts.query_bytes_limit = server.query_memory_limit();
  facts.cursor_bytes = stats.cursor_bytes;
  facts.queries_waiting = stats.waiting;
  facts.query_waits = stats.waits;
}

void gather_options(const Server& server, MetricFacts& facts) {
  const Options& options = server.options.current();
  facts.tcp_port = options.port != 0 ? options.port : options.tls_port;
  facts.availability_zone = printable(options.availability_zone);
  facts.clients_max = options.maxclients;
  facts.maxmemory = options.maxmemory;
  facts.maxmemory_policy = options.maxmemory_policy;
  facts.metadata_percent_allowed = options.metadata_space_percentage;
  facts.allocator = options.allocator == Allocator::kPooled ? "pooled" : "standard";
}

void gather_loops(const Server& server, MetricFacts& facts) {
  facts.connections_received = server.sum(&LoopCounters::connections_received);
  facts.connections_rejected = server.sum(&LoopCounters::connections_rejected);
  facts.accepts_failed = server.sum(&LoopCounters::accepts_failed);
  facts.denied_logins = server.users.denials.count(acl::Reason::kAuth);
  facts.denied_commands = server.users.denials.count(acl::Reason::kCommand);
  facts.denied_keys = server.users.denials.count(acl::Reason::kKey);
  facts.denied_channels = server.users.denials.count(acl::Reason::kChannel);
  facts.denied_certificates = server.users.denials.count(acl::Reason::kCertificate);
  facts.commands = server.commands_run();
  facts.errors = server.sum(&LoopCounters::errors);
  facts.commands_queued = server.sum(&LoopCounters::commands_queued);
  facts.transactions_queued = server.sum(&LoopCounters::transactions_queued);
  facts.net_input_bytes = server.sum(&LoopCounters::net_input_bytes);
  facts.net_output_bytes = server.sum(&LoopCounters::net_output_bytes);
  facts.query_buffer_limit_disconnections =
      server.sum(&LoopCounters::query_buffer_limit_disconnections);
  facts.output_buffer_limit_disconnections =
      server.sum(&LoopCounters::output_buffer_limit_disconnections) +
      server.replication.counts.replicas_over_limit.load();
  facts.reads = server.sum(&LoopCounters::reads);
  facts.writes = server.sum(&LoopCounters::writes);
  facts.turns = server.sum(&LoopCounters::turns);
  facts.batches = server.sum(&LoopCounters::batches);
}

void gather_defrag(const Server& server, MetricFacts& facts) {
  facts.defrag_us = server.sum(&LoopCounters::defrag_us);
  const int64_t now_ms = monotonic_clock_ms();
  for (const LoopCounters& loop : server.counters) {
    facts.defrag_percent = std::max(facts.defrag_percent, loop.defrag_percent.get());
    const auto since_ms = static_cast<int64_t>(loop.defrag_since_ms.get());
    if (since_ms != 0) facts.defrag_now_ms = std::max(facts.defrag_now_ms, now_ms - since_ms);
  }
}

void gather_sizes(const Server& server, MetricFacts& facts) {
  const Sums::Sizes sizes = server.sums.sizes();
  facts.keyspace_bytes = server.budget.used() + sizes.unpublished_bytes;
  facts.entry_bytes = sizes.entry_bytes;
  facts.pool_used = sizes.pool_used;
  facts.pool_held = sizes.pool_held;
  facts.changes = sizes.changes;
  facts.tier.cold_keys = sizes.cold_keys;
  facts.tier.cold_bytes = sizes.cold_bytes;
}

void gather_activity(const Server& server, MetricFacts& facts) {
  const Sums::Activity sum = server.sums.activity();
  facts.keyspace_hits = sum.hits;
  facts.keyspace_misses = sum.misses;
  for (const LoopCounters& loop : server.counters) {
    facts.keyspace_hits += loop.readers.hits.get();
    facts.keyspace_misses += loop.readers.misses.get();
  }
  facts.expired_keys = sum.expired;
  facts.evicted_keys = sum.evicted;
  facts.returned_keys = sum.returned;
  facts.blocks_moved = sum.blocks_moved;
  facts.keys_not_moved = sum.keys_not_moved;
  facts.shards_repacking = sum.shards_repacking;
  facts.values_waiting_to_be_freed = sum.values_waiting_to_be_freed;
  facts.values_freed_in_slices = sum.values_freed_in_slices;
  facts.watches = sum.watches;
  facts.keys_waited_for = sum.keys_waited_for;
  facts.keys_waited_for_or_gone = sum.keys_waited_for_or_gone;
}

void gather_databases(const Server& server, MetricFacts& facts) {
  for (const Sums::Database& database : server.sums.databases())
    facts.databases.push_back({database.keys, database.expiring});
  facts.databases.resize(static_cast<size_t>(server.shards[0]->keyspace.databases()));
}

void gather_maps(const Maps& maps, MetricFacts& facts) {
  facts.maps = maps.facts();
  facts.maps_digest = maps.digest();
  facts.maps_differ_from_master = maps.differ_from_master();
}

TierState state_of_tier(tier::Tier& tier) {
  if (tier.reads_time_out()) return TierState::kReadTimeout;
  if (tier.read_errors.drive_is_away()) return TierState::kReadError;
  if (tier.writer.is_failing()) return TierState::kWriteError;
  return tier.writer.room() == tier::Room::kNo ? TierState::kFull : TierState::kOk;
}

void gather_tier(const Server& server, TierFacts& facts) {
  if (server.tier == nullptr) return;
  tier::Tier& tier = *server.tier;
  facts.state = state_of_tier(tier);
  facts.size_bytes = tier.geometry.file_bytes();
  facts.live_bytes = tier.segments.live_bytes();
  facts.memory_bytes = tier.memory_bytes();
  facts.reads = tier.stats.reads.load();
  facts.reads_in_place = tier.stats.reads_in_place.load();
  facts.read_bytes = tier.stats.read_bytes.load();
  facts.read_us = tier.stats.read_us.load();
  facts.written_bytes = tier.stats.written_bytes.load();
  facts.copied_bytes = tier.stats.copied_bytes.load();
  facts.read_errors = tier.stats.read_errors.load();
  facts.read_timeouts = tier.stats.read_timeouts.load();
  facts.write_errors = tier.stats.write_errors.load();
}

void gather_clients(Server& server, MetricFacts& facts) {
  facts.clients = server.clients.count();
  facts.clients_blocked = server.clients.blocked();
  server.clients.each([&facts](const ClientInfo& client) {
    const uint64_t input = client.input_bytes.load(std::memory_order_relaxed);
    const uint64_t output = client.output_bytes.load(std::memory_order_relaxed);
    facts.client_buffer_bytes += input + output;
    facts.client_input_most = std::max(facts.client_input_most, input);
    facts.client_output_most = std::max(facts.client_output_most, output);
    facts.clients_watching += client.watching.load(std::memory_order_relaxed) > 0;
  });
}

void gather_commands(const Server& server, bool with_percentiles, MetricFacts& facts) {
  const Options& options = server.options.current();
  for (const std::string& word : split_words(options.latency_tracking_info_percentiles))
    facts.percentiles.push_back(parse_double(word).value_or(0));
  for (const CommandSpec* spec : used_commands(server)) {
    MetricFacts::Command command{.name = std::string(spec->name)};
    for (const LoopStats& loop : server.stats) {
      const CommandStats* const stats = loop.find(spec->number);
      if (stats == nullptr) continue;
      command.calls += stats->calls.get();
      command.nanoseconds += stats->nanoseconds.get();
      command.rejected += stats->rejected.get();
      command.failed += stats->failed.get();
    }
    if (command.calls + command.rejected + command.failed == 0) continue;
    DurationCounts counts;
    if (with_percentiles && options.latency_tracking && gather_durations(server, *spec, counts)) {
      for (const double percent : facts.percentiles)
        command.percentiles_ns.push_back(counts.percentile(percent));
    }
    facts.commands_run.push_back(std::move(command));
  }
  std::ranges::sort(facts.commands_run, {}, &MetricFacts::Command::name);
}

void gather_errors(const Server& server, MetricFacts& facts) {
  for (const LoopStats& loop : server.stats) {
    loop.errors.each(
        [&](Bytes code, uint64_t count) { facts.errors_by_code[std::string(code)] += count; });
  }
}

void gather_hot_keys(const Server& server, MetricFacts& facts) {
  facts.hotkeys_active = server.hot_keys.tracker->is_active();
  facts.hotkeys_overhead_ms = server.hot_keys.tracker->overhead_ms();
}

}  // namespace

// The activity comes before the sizes. So a reply in which background work has ended shows the
// result of that work.
MetricFacts gather_metric_facts(Server& server, InfoSections sections) {
  namespace in = info_section;
  const auto shown = [sections](InfoSections any) { return (sections & any) != 0; };
  MetricFacts facts;
  facts.wall_us = wall_clock_us();
  facts.cluster_enabled = server.cluster.enabled();
  facts.loading = !server.lifecycle.has_data();
  gather_options(server, facts);
  if (shown(in::kServer)) gather_process(server, facts);
  if (shown(in::kCpu)) gather_cpu(facts);
  if (shown(in::kClients | in::kMemory | in::kStats)) gather_activity(server, facts);
  if (shown(in::kMemory | in::kPersistence | in::kTier)) gather_sizes(server, facts);
  if (shown(in::kPersistence | in::kKeyspace)) gather_databases(server, facts);
  if (shown(in::kMaps)) gather_maps(server.maps, facts);
  if (shown(in::kSearch)) facts.indexes = server.search->facts();
  if (shown(in::kMemory | in::kPersistence)) facts.compression = server.compression.facts();
  if (shown(in::kMemory)) gather_memory(server, facts);
  if (shown(in::kMemory)) gather_query_memory(server, facts);
  if (shown(in::kTier)) gather_tier(server, facts.tier);
  if (shown(in::kMemory | in::kStats)) gather_defrag(server, facts);
  if (shown(in::kClients | in::kMemory)) gather_clients(server, facts);
  if (shown(in::kCommandstats | in::kLatencystats))
    gather_commands(server, shown(in::kLatencystats), facts);
  if (shown(in::kErrorstats)) gather_errors(server, facts);
  if (shown(in::kClients)) gather_pause(server, facts);
  if (shown(in::kClients | in::kMemory | in::kStats | in::kCluster)) gather_cluster(server, facts);
  if (shown(in::kClients | in::kStats)) gather_channels(server, facts);
  if (shown(in::kStats)) gather_loops(server, facts);
  if (shown(in::kStats)) gather_samples(server.samples, facts);
  if (shown(in::kMemory | in::kPersistence)) gather_saving(server.saving, facts);
  if (shown(in::kMemory | in::kPersistence)) gather_log(server.data_log, facts);
  if (shown(in::kServer | in::kMemory | in::kStats | in::kReplication))
    gather_replication(server, facts);
  if (shown(in::kMemory | in::kStats)) gather_scripts(facts);
  if (shown(in::kHotkeys)) gather_hot_keys(server, facts);
  return facts;
}

void reset_metrics(Server& server) {
  script_store().reset_evicted();
  server.replication.counts.clear();
  server.backups.replies_without_backup.store(0);
  server.users.denials.reset_counts();
  server.maps.reset_stats();
  server.query_budget.reset_stats();
  if (server.tier != nullptr) server.tier->stats.reset();
  for (LoopCounters& loop : server.counters) {
    for (Counter LoopCounters::*counter :
         {&LoopCounters::connections_received, &LoopCounters::connections_rejected,
          &LoopCounters::accepts_failed, &LoopCounters::errors, &LoopCounters::commands_queued,
          &LoopCounters::transactions_queued, &LoopCounters::net_input_bytes,
          &LoopCounters::net_output_bytes, &LoopCounters::query_buffer_limit_disconnections,
          &LoopCounters::output_buffer_limit_disconnections, &LoopCounters::turns,
          &LoopCounters::batches, &LoopCounters::reads, &LoopCounters::writes,
          &LoopCounters::defrag_us}) {
      (loop.*counter).clear();
    }
    loop.readers.hits.clear();
    loop.readers.misses.clear();
    for (Counter& misses : loop.readers.duel_misses) misses.clear();
  }
  for (LoopStats& loop : server.stats) loop.clear();
  server.samples.memory_peak.store(server.budget.used(), std::memory_order_relaxed);
  server.samples.clients_evicted.store(0, std::memory_order_relaxed);
  server.samples.exceeded_before_ms.store(0, std::memory_order_relaxed);
  for (Shard* shard : server.shards) {
    KeyspaceStats& stats = shard->keyspace.stats();
    for (Counter* counter :
         {&stats.hits, &stats.misses, &stats.expired, &stats.evicted, &stats.returned})
      counter->clear();
    shard->keyspace.upkeep().defrag_counts().moved.clear();
    shard->keyspace.upkeep().defrag_counts().stayed.clear();
    shard->keyspace.heap().freed_in_slices().freed.clear();
  }
  server.sums.versions().raise_all();
}

std::vector<const CommandSpec*> used_commands(const Server& server) {
  std::bitset<kCommandsMax> is_used;
  for (const LoopStats& loop : server.stats) {
    for (const size_t number : loop.used()) is_used[number] = true;
  }
  std::vector<const CommandSpec*> used;
  const auto rows = command_table().rows();
  for (size_t number = 0; number < rows.size(); number++) {
    if (is_used[number]) used.push_back(&rows[number]);
  }
  return used;
}

bool gather_durations(const Server& server, const CommandSpec& spec, DurationCounts& counts) {
  for (const LoopStats& loop : server.stats) {
    if (const CommandStats* const stats = loop.find(spec.number)) counts.add(stats->histogram);
  }
  return counts.total() > 0;
}

}  // namespace cobnut
