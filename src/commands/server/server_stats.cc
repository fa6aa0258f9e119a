#include "commands/server/server_stats.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <bitset>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/own_program.h"
#include "base/text.h"
#include "command_api/table.h"
#include "commands/server/memory_sample.h"
#include "commands/server/peer_stats.h"
#include "config/option_table.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/expiry/field_ttl_counts.h"
#include "keyspace/hashes/shard_layouts.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/collection.h"
#include "script/script_running.h"
#include "server_state/archive.h"
#include "server_state/cluster.h"
#include "server_state/compression.h"
#include "server_state/hot_keys/tracker.h"
#include "server_state/memory_curves.h"
#include "server_state/missing_indexes.h"
#include "settings/requests.h"
#include "shard/shard_sum.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

std::string operating_system_name() {
  utsname name{};
  uname(&name);
  return std::string(name.sysname) + " " + name.release + " " + name.machine;
}

void gather_process(const Server& server, ServerStats& stats) {
  static const std::string os = operating_system_name();
  stats.os = os;
  Result<std::string> program = own_program_path();
  stats.executable = program ? *program : server.executable;
  stats.config_file = server.config_source.path;
  if (keeps_settings(server)) {
    const SettingsVersion version = server.settings.keeper->ledger().version();
    stats.settings_version = formatted("{}.{}", version.epoch, version.serial);
  }
  if (server.settings.keeper != nullptr) stats.settings_digests = server.settings.keeper->digests();
  stats.settings_kept = server.settings.kept.load();
  stats.settings_unapplied = server.settings.unapplied.load();
  stats.run_id = server.run_id;
  static const std::string id = build_id();
  stats.build_id = id;
  stats.supervised = server.supervised;
  stats.process_id = getpid();
  stats.uptime_s = (monotonic_clock_ms() - server.started_ms) / 1000;
  stats.started_s = stats.wall_us / 1'000'000 - stats.uptime_s;
  stats.loops = server.loops.size();
  stats.shards = server.shards.size();
}

void gather_cpu(ServerStats& stats) {
  rusage self{}, children{};
  getrusage(RUSAGE_SELF, &self);
  getrusage(RUSAGE_CHILDREN, &children);
  stats.cpu_user_s = seconds(self.ru_utime);
  stats.cpu_system_s = seconds(self.ru_stime);
  stats.cpu_user_children_s = seconds(children.ru_utime);
  stats.cpu_system_children_s = seconds(children.ru_stime);
}

void gather_scripts(ServerStats& stats) {
  stats.scripts = script_store().count();
  stats.lua_bytes = interpreter_bytes();
  stats.script_bytes = script_store().bytes() + function_store().bytes() + stats.lua_bytes;
  stats.scripts_evicted = script_store().evicted();
  for (const auto& [name, library] : function_store().all()) {
    stats.libraries++;
    stats.functions += library->functions.size();
  }
}

void gather_saving(const SaveState& saving, ServerStats& stats) {
  stats.loading_began_s = saving.loading_began_s.load();
  stats.loading_bytes = saving.loading_bytes.load();
  stats.loaded_bytes = stats.loading ? saving.loaded_bytes.load() : stats.loading_bytes;
  stats.loading_used_memory = saving.loading_used_memory.load();
  stats.saving = saving.running.load() || saving.snapshot_runs.load();
  stats.last_load_keys = saving.keys_loaded.load();
  stats.last_load_expired = saving.keys_expired.load();
  stats.unsupported_keys_skipped = saving.keys_skipped.load();
  stats.unsupported_commands_skipped = saving.commands_skipped.load();
  stats.last_save_ok = saving.last_ok.load();
  stats.last_save_s = saving.last_save_s.load();
  stats.last_save_took_s = saving.last_took_s.load();
  if (stats.saving) stats.save_takes_s = wall_clock_ms() / 1000 - saving.began_s.load();
  stats.saves = saving.saves.load();
  stats.save_value_bytes = saving.buffers.values.load();
  stats.save_name_bytes = saving.buffers.names.load();
  stats.changes_since_save = stats.changes - std::min(stats.changes, saving.changes_saved.load());
}

void gather_log(const AppendOnlyLogState& aof, ServerStats& stats) {
  stats.log_on = aof.on.load();
  stats.log_write_ok = aof.write_ok.load();
  stats.log_bytes = aof.bytes.load();
  stats.log_base_bytes = aof.base_bytes.load();
  stats.log_base_entry_bytes = aof.base_entry_bytes.load();
  if (stats.log_on) stats.log_waiting_bytes = aof.log->waiting();
  stats.log_copied = aof.copied.load();  // first, so that it is a part of what was written
  stats.log_written = aof.written.load();
  stats.log_kept_files = aof.kept_files.load();
  stats.log_files = aof.files.load();
  stats.log_slow_syncs = aof.slow_syncs.load();
  const bool needs_rewrite = stats.log_on && !aof.log->is_whole();  // first, so no end is missed
  // A compaction that is about to begin counts: clients wait for the end of what they have asked
  // for.
  stats.log_compaction_scheduled = aof.compaction_scheduled.load();
  stats.log_compaction_runs = stats.log_compaction_scheduled || aof.compaction_runs.load();
  // As in Valkey, the rewrite that a new AOF needs is scheduled again after each failure.
  stats.log_compaction_scheduled |= needs_rewrite && !stats.log_compaction_runs;
  stats.log_compaction_ok = aof.compaction_ok.load();
  stats.log_compactions = aof.compactions.load();
  stats.log_compaction_took_s = aof.compaction_took_s.load();
  if (aof.compaction_runs.load()) {
    stats.log_compaction_takes_s = wall_clock_ms() / 1000 - aof.compaction_began_s.load();
    stats.log_compaction_copied = aof.copied.load() - aof.copied_before.load();
  }
}

void gather_logged_keys(const Server& server, ServerStats& stats) {
  const Sums::Logged logged = server.sums.logged(*server.maps.table());
  stats.logged_keys = logged.keys;
  stats.logged_bytes = logged.bytes;
}

void gather_channels(Server& server, ServerStats& stats) {
  stats.clients_subscribed = server.channels.clients();
  stats.clients_tracked = server.tracking.clients();
  stats.tracked_keys = server.tracking.keys();
  stats.tracked_readers = server.tracking.readers();
  stats.tracked_prefixes = server.tracking.prefixes();
  stats.channels = server.channels.count(ChannelKind::kChannel);
  stats.patterns = server.channels.count(ChannelKind::kPattern);
  stats.shard_channels = server.channels.count(ChannelKind::kShardChannel);
}

void gather_pause(const Server& server, ServerStats& stats) {
  const ClientPause::State pause = server.client_pause.state(monotonic_clock_ms());
  stats.paused_actions = pause.kind == ClientPause::Kind::kNone     ? "none"
                         : pause.kind == ClientPause::Kind::kWrites ? "write"
                                                                    : "all";
  stats.pause_left_ms = pause.left_ms;
}

void gather_memory(Server& server, ServerStats& stats) {
  const MemorySample sample = sample_memory(stats.keyspace_bytes);
  const HeapStats& heap = sample.heap;
  stats.compression_overhead = server.compression.overhead_bytes();
  const BlockTotals blocks = block_totals();
  stats.compressed_blocks = blocks.blocks;
  stats.compressed_block_bytes = blocks.stored_bytes;
  stats.block_saved_bytes = blocks.saved_bytes;
  stats.block_decompressions = compression::block_decompressions();
  stats.hash_layouts = layout_table.size();
  stats.hash_layout_bytes = layout_memory_bytes();
  stats.withheld_bytes = server.budget.withheld();
  stats.pages_mapped = server.pages.mapped_bytes();
  stats.pages_free = server.pages.free_bytes();
  stats.pages_dirty = server.pages.dirty_bytes();
  const uint64_t in_spans = stats.pages_mapped - std::min(stats.pages_mapped, stats.pages_free);
  stats.allocator_active = heap.active + in_spans;
  stats.allocator_resident = heap.resident + in_spans + stats.pages_dirty;
  // Spans of tables are full.
  const uint64_t waste = stats.pool_committed - std::min(stats.pool_committed, stats.pool_used);
  stats.allocator_allocated = heap.allocated + in_spans - std::min(in_spans, waste);
  stats.process_resident = sample.resident;
  stats.process_resident_peak = sample.resident_peak;
  stats.machine_bytes = sample.machine_bytes;
  stats.memory_at_start = server.memory_at_start;
  server.samples.note_memory(stats.keyspace_bytes);
  stats.memory_peak = server.samples.memory_peak.load(std::memory_order_relaxed);
}

void gather_samples(const Samples& samples, ServerStats& stats) {
  stats.commands_per_s = samples.commands.per_second();
  stats.input_bytes_per_s = samples.input_bytes.per_second();
  stats.output_bytes_per_s = samples.output_bytes.per_second();
  stats.clients_evicted = samples.clients_evicted.load(std::memory_order_relaxed);
  stats.exceeded_ms = samples.exceeded_ms.load(std::memory_order_relaxed);
  stats.exceeded_total_ms =
      stats.exceeded_ms + samples.exceeded_before_ms.load(std::memory_order_relaxed);
}

void gather_query_memory(const Server& server, ServerStats& stats) {
  const QueryBudget::Stats counted = server.query_budget.stats();
  stats.query_bytes = counted.bytes;
  stats.query_bytes_peak = counted.bytes_peak;
  stats.query_bytes_limit = server.query_memory_limit();
  stats.cursor_bytes = counted.cursor_bytes;
  stats.queries_waiting = counted.waiting;
  stats.query_waits = counted.waits;
}

void gather_options(const Server& server, ServerStats& stats) {
  const Options& options = server.options.current();
  stats.tcp_port = options.port != 0 ? options.port : options.tls_port;
  stats.availability_zone = printable(options.availability_zone);
  stats.clients_max = options.maxclients;
  stats.maxmemory = options.maxmemory;
  stats.maxmemory_policy = options.maxmemory_policy;
  stats.metadata_percent_allowed = options.metadata_space_percentage;
  stats.allocator = options.allocator == Allocator::kPooled ? "pooled" : "standard";
}

void gather_loops(const Server& server, ServerStats& stats) {
  stats.connections_received = server.sum(&LoopCounters::connections_received);
  stats.connections_rejected = server.sum(&LoopCounters::connections_rejected);
  stats.accepts_failed = server.sum(&LoopCounters::accepts_failed);
  stats.clients_gathered = server.gathers_clients.load() ? 1 : 0;
  stats.connections_moved = server.sum(&LoopCounters::connections_moved);
  stats.denied_logins = server.users.denials.count(acl::Reason::kAuth);
  stats.denied_commands = server.users.denials.count(acl::Reason::kCommand);
  stats.denied_keys = server.users.denials.count(acl::Reason::kKey);
  stats.denied_channels = server.users.denials.count(acl::Reason::kChannel);
  stats.denied_certificates = server.users.denials.count(acl::Reason::kCertificate);
  stats.commands = server.commands_run();
  stats.errors = server.sum(&LoopCounters::errors);
  stats.commands_queued = server.sum(&LoopCounters::commands_queued);
  stats.transactions_queued = server.sum(&LoopCounters::transactions_queued);
  stats.proven_script_calls = server.sum(&LoopCounters::proven_script_calls);
  stats.unproven_script_calls = server.sum(&LoopCounters::unproven_script_calls);
  stats.net_input_bytes = server.sum(&LoopCounters::net_input_bytes);
  stats.net_output_bytes = server.sum(&LoopCounters::net_output_bytes);
  stats.query_buffer_limit_disconnections =
      server.sum(&LoopCounters::query_buffer_limit_disconnections);
  stats.output_buffer_limit_disconnections =
      server.sum(&LoopCounters::output_buffer_limit_disconnections) +
      server.replication.counts.replicas_over_limit.load();
  stats.reads = server.sum(&LoopCounters::reads);
  stats.writes = server.sum(&LoopCounters::writes);
  stats.turns = server.sum(&LoopCounters::turns);
  stats.batches = server.sum(&LoopCounters::batches);
}

void gather_defrag(const Server& server, ServerStats& stats) {
  stats.defrag_us = server.sum(&LoopCounters::defrag_us);
  const int64_t now_ms = monotonic_clock_ms();
  for (const LoopCounters& loop : server.counters) {
    stats.defrag_percent = std::max(stats.defrag_percent, loop.defrag_percent.get());
    const auto since_ms = static_cast<int64_t>(loop.defrag_since_ms.get());
    if (since_ms != 0) stats.defrag_now_ms = std::max(stats.defrag_now_ms, now_ms - since_ms);
  }
}

// Bytes that a shard publishes while the sums are read would count twice, or not at all. So the
// sums are read again if the budget has moved much meanwhile.
std::pair<Sums::Sizes, size_t> sizes_and_published_bytes(const Server& server) {
  constexpr int kAttemptsMax = 4;
  constexpr size_t kToleratedBytes = 64 << 10;
  for (int attempt = 1;; attempt++) {
    const size_t before = server.budget.used();
    const Sums::Sizes sizes = server.sums.sizes();
    const size_t after = server.budget.used();
    const size_t moved = std::max(before, after) - std::min(before, after);
    if (moved <= kToleratedBytes || attempt == kAttemptsMax) return {sizes, after};
  }
}

void gather_sizes(const Server& server, ServerStats& stats) {
  const auto [sizes, published_bytes] = sizes_and_published_bytes(server);
  stats.keyspace_bytes = published_bytes + sizes.unpublished_bytes;
  stats.entry_bytes = sizes.entry_bytes;
  stats.pool_used = sizes.pool_used;
  stats.pool_committed = sizes.pool_committed;
  stats.changes = sizes.changes;
  stats.tier.cold_keys = sizes.cold_keys;
  stats.tier.cold_bytes = sizes.cold_bytes;
}

void gather_activity(const Server& server, ServerStats& stats) {
  const Sums::Activity sum = server.sums.activity();
  stats.keyspace_hits = sum.hits;
  stats.keyspace_misses = sum.misses;
  for (const LoopCounters& loop : server.counters) {
    stats.keyspace_hits += loop.readers.hits.get();
    stats.keyspace_misses += loop.readers.misses.get();
  }
  stats.expired_keys = sum.expired;
  stats.expired_fields = sum.expired_fields;
  stats.evicted_keys = sum.evicted;
  stats.returned_keys = sum.returned;
  stats.blocks_moved = sum.blocks_moved;
  stats.keys_not_moved = sum.keys_not_moved;
  stats.shards_repacking = sum.shards_repacking;
  stats.values_waiting_to_be_freed = sum.values_waiting_to_be_freed;
  stats.values_freed_in_slices = sum.values_freed_in_slices;
  stats.watches = sum.watches;
  stats.keys_waited_for = sum.keys_waited_for;
  stats.keys_waited_for_or_gone = sum.keys_waited_for_or_gone;
}

void gather_search(Server& server, ServerStats& stats) {
  stats.indexes = server.search->stats();
  stats.missing_indexes = MissingIndexes(server.replica_set_records).descriptions();
}

void gather_databases(const Server& server, ServerStats& stats) {
  stats.databases.resize(static_cast<size_t>(server.shards[0]->keyspace.databases()));
  size_t db = 0;
  for (const Sums::Database& database : server.sums.databases())
    stats.databases[db++] = {database.keys, database.expiring, database.with_expiring_fields};
}

void gather_maps(const Maps& maps, ServerStats& stats) {
  stats.maps = maps.stats();
  stats.maps_digest = maps.digest();
  stats.maps_differ_from_master = maps.differ_from_master();
}

TierState state_of_tier(tier::Tier& tier) {
  if (tier.reads_time_out()) return TierState::kReadTimeout;
  if (tier.read_errors.drive_is_away()) return TierState::kReadError;
  if (tier.writer.is_failing()) return TierState::kWriteError;
  return tier.writer.room() == tier::Room::kNo ? TierState::kFull : TierState::kOk;
}

void gather_tier(const Server& server, TierStats& stats) {
  if (server.tier == nullptr) return;
  tier::Tier& tier = *server.tier;
  stats.state = state_of_tier(tier);
  stats.size_bytes = tier.geometry.file_bytes();
  stats.live_bytes = tier.segments.live_bytes();
  stats.memory_bytes = tier.memory_bytes();
  stats.reads = tier.stats.reads.load();
  stats.reads_in_place = tier.stats.reads_in_place.load();
  stats.read_bytes = tier.stats.read_bytes.load();
  stats.read_us = tier.stats.read_us.load();
  stats.written_bytes = tier.stats.written_bytes.load();
  stats.copied_bytes = tier.stats.copied_bytes.load();
  stats.read_errors = tier.stats.read_errors.load();
  stats.read_timeouts = tier.stats.read_timeouts.load();
  stats.write_errors = tier.stats.write_errors.load();
}

void gather_clients(Server& server, ServerStats& stats) {
  stats.clients = server.clients.count();
  stats.clients_blocked = server.clients.blocked();
  server.clients.each([&stats](const ClientInfo& client) {
    const uint64_t input = client.input_bytes.load(std::memory_order_relaxed);
    const uint64_t output = client.output_bytes.load(std::memory_order_relaxed);
    stats.client_buffer_bytes += client.memory_bytes();
    stats.client_input_most = std::max(stats.client_input_most, input);
    stats.client_output_most = std::max(stats.client_output_most, output);
    stats.clients_watching += client.watching.load(std::memory_order_relaxed) > 0;
  });
}

void gather_commands(const Server& server, bool with_percentiles, ServerStats& stats) {
  const Options& options = server.options.current();
  for (const std::string& word : split_words(options.latency_tracking_info_percentiles))
    stats.percentiles.push_back(parse_double(word).value_or(0));
  for (const CommandSpec* spec : used_commands(server)) {
    ServerStats::Command command{.name = std::string(spec->name)};
    for (const LoopStats& loop : server.stats) {
      const CommandStats* const counted = loop.find(spec->number);
      if (counted == nullptr) continue;
      command.calls += counted->calls.get();
      command.nanoseconds += counted->nanoseconds.get();
      command.rejected += counted->rejected.get();
      command.failed += counted->failed.get();
    }
    if (command.calls + command.rejected + command.failed == 0) continue;
    DurationCounts counts;
    if (with_percentiles && options.latency_tracking && gather_durations(server, *spec, counts)) {
      for (const double percent : stats.percentiles)
        command.percentiles_ns.push_back(counts.percentile(percent));
    }
    stats.commands_run.push_back(std::move(command));
  }
  std::ranges::sort(stats.commands_run, {}, &ServerStats::Command::name);
}

void gather_errors(const Server& server, ServerStats& stats) {
  for (const LoopStats& loop : server.stats) {
    loop.errors.each(
        [&](Bytes code, uint64_t count) { stats.errors_by_code[std::string(code)] += count; });
  }
}

void gather_hot_keys(const Server& server, ServerStats& stats) {
  stats.hotkeys_active = server.hot_keys.tracker->is_active();
  stats.hotkeys_overhead_ms = server.hot_keys.tracker->overhead_ms();
}

}  // namespace

// The activity comes before the sizes. So a reply in which background work has ended shows the
// result of that work.
ServerStats gather_server_stats(Server& server, InfoSections sections) {
  namespace in = info_section;
  const auto shown = [sections](InfoSections any) { return (sections & any) != 0; };
  ServerStats stats;
  stats.wall_us = wall_clock_us();
  stats.cluster_enabled = server.cluster.shows_slots();
  stats.loading = !server.lifecycle.has_data();
  gather_options(server, stats);
  if (shown(in::kServer)) gather_process(server, stats);
  if (shown(in::kCpu)) gather_cpu(stats);
  if (shown(in::kClients | in::kMemory | in::kStats)) gather_activity(server, stats);
  if (shown(in::kMemory | in::kPersistence | in::kTier)) gather_sizes(server, stats);
  if (shown(in::kKeyspace)) gather_databases(server, stats);
  if (shown(in::kMaps)) gather_maps(server.maps, stats);
  if (shown(in::kSearch)) gather_search(server, stats);
  if (shown(in::kMemory)) stats.compression = server.compression.stats();
  if (shown(in::kMemory)) gather_memory(server, stats);
  if (shown(in::kMemory)) gather_query_memory(server, stats);
  if (shown(in::kTier)) gather_tier(server, stats.tier);
  if (shown(in::kMemory | in::kStats)) gather_defrag(server, stats);
  if (shown(in::kClients | in::kMemory)) gather_clients(server, stats);
  if (shown(in::kCommandstats | in::kLatencystats))
    gather_commands(server, shown(in::kLatencystats), stats);
  if (shown(in::kRequests)) stats.requests = gather_request_times(server);
  if (shown(in::kErrorstats)) gather_errors(server, stats);
  if (shown(in::kClients)) gather_pause(server, stats);
  if (shown(in::kClients | in::kMemory | in::kStats | in::kCluster)) gather_cluster(server, stats);
  if (shown(in::kClients | in::kStats)) gather_channels(server, stats);
  if (shown(in::kStats)) gather_loops(server, stats);
  if (shown(in::kStats)) gather_samples(server.samples, stats);
  if (shown(in::kMemory | in::kPersistence)) gather_saving(server.saving, stats);
  if (shown(in::kMemory | in::kPersistence)) gather_log(server.aof, stats);
  if (shown(in::kPersistence) && stats.log_on) gather_logged_keys(server, stats);
  if (shown(in::kPersistence) && server.archive != nullptr) stats.archive = server.archive->stats();
  if (shown(in::kServer | in::kMemory | in::kStats | in::kReplication))
    gather_replication(server, stats);
  if (shown(in::kReplication | in::kCluster | in::kFailover)) gather_group(server, stats);
  if (shown(in::kMemory | in::kStats)) gather_scripts(stats);
  if (shown(in::kHotkeys)) gather_hot_keys(server, stats);
  return stats;
}

void reset_metrics(Server& server) {
  script_store().reset_evicted();
  server.replication.counts.clear();
  server.backups.replies_without_backup.store(0);
  server.users.denials.reset_counts();
  server.maps.reset_stats();
  compression::reset_block_decompressions();
  server.query_budget.reset_stats();
  if (server.tier != nullptr) server.tier->stats.reset();
  for (LoopCounters& loop : server.counters) {
    for (Counter LoopCounters::*counter :
         {&LoopCounters::connections_received, &LoopCounters::connections_rejected,
          &LoopCounters::accepts_failed, &LoopCounters::connections_moved, &LoopCounters::errors,
          &LoopCounters::commands_queued, &LoopCounters::transactions_queued,
          &LoopCounters::proven_script_calls, &LoopCounters::unproven_script_calls,
          &LoopCounters::net_input_bytes, &LoopCounters::net_output_bytes,
          &LoopCounters::query_buffer_limit_disconnections,
          &LoopCounters::output_buffer_limit_disconnections, &LoopCounters::turns,
          &LoopCounters::batches, &LoopCounters::reads, &LoopCounters::writes,
          &LoopCounters::defrag_us}) {
      (loop.*counter).clear();
    }
    loop.readers.hits.clear();
    loop.readers.misses.clear();
  }
  for (LoopStats& loop : server.stats) loop.clear();
  server.samples.memory_peak.store(server.budget.used(), std::memory_order_relaxed);
  server.samples.clients_evicted.store(0, std::memory_order_relaxed);
  server.samples.exceeded_before_ms.store(0, std::memory_order_relaxed);
  for (Shard* shard : server.shards) {
    KeyspaceStats& counted = shard->keyspace.stats();
    for (Counter* counter :
         {&counted.hits, &counted.misses, &counted.expired, &counted.evicted, &counted.returned})
      counter->clear();
    shard->keyspace.field_ttl_counts().expired.clear();
    shard->keyspace.upkeep().defrag_counts().moved.clear();
    shard->keyspace.upkeep().defrag_counts().stayed.clear();
    shard->keyspace.heap().lazy_free_stats().freed.clear();
  }
  server.sums.versions().raise_all();
  server.curves.reset_stats();
}

RequestTotals gather_request_times(const Server& server) {
  RequestTotals totals;
  for (const LoopStats& loop : server.stats) totals.add(loop.requests);
  return totals;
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
    if (const CommandStats* const counted = loop.find(spec.number)) counts.add(counted->histogram);
  }
  return counts.total() > 0;
}

}  // namespace cobnut
