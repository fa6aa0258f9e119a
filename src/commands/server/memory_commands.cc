// MEMORY: where the bytes are.
#include <algorithm>
#include <cmath>
#include <string>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/server/server_stats.h"
#include "memory/large.h"
#include "memory/memory_limit.h"
#include "memory/process_memory.h"
#include "script/script_running.h"
#include "server_state/memory_curves.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// SAMPLES is checked and otherwise of no use: a string's size is known without sampling.
void cmd_memory_usage(Context& cx, Args args) {
  for (size_t i = 3; i < args.size(); i += 2) {
    if (!equal_ignore_case(args[i], "samples") || i + 1 == args.size())
      return cx.reply.error(err::kSyntax);
    const std::optional<int64_t> samples = integer_argument(cx, args[i + 1]);
    if (!samples) return;
    if (*samples < 0) return cx.reply.error(err::kSyntax);
  }
  const Key key = args.key();
  const Found found = cx.keys.peek(key);
  if (!found) return cx.reply.null();
  cx.reply.integer(static_cast<int64_t>(cx.keys.at(key).memory_of(cx.keys.db(), found)));
}

// -- MEMORY STATS

void reply_real(Context& cx, Bytes name, double value) {
  cx.reply.bulk(name);
  cx.reply.real(value);
}

// A database's part of the tables, by its part of the keys: databases share them.
void reply_database(Context& cx, size_t db, uint64_t bytes) {
  cx.reply.bulk("db." + std::to_string(db));
  cx.reply.map(3);
  reply_pair(cx.reply, "overhead.hashtable.main", bytes);
  reply_pair(cx.reply, "overhead.hashtable.expires", 0);
  reply_pair(cx.reply, "overhead.hashtable.slot-to-keys", 0);
}

void cmd_memory_stats(Context& cx, Args) {
  const ServerStats stats =
      gather_server_stats(cx.server, info_section::kMemory | info_section::kKeyspace);
  const uint64_t used = stats.keyspace_bytes;
  const uint64_t overhead = beyond(used, stats.entry_bytes);
  const uint64_t net = beyond(used, stats.memory_at_start);
  uint64_t keys = 0, databases = 0;
  for (const ServerStats::Database& database : stats.databases) {
    keys += database.keys;
    databases += database.keys > 0;
  }
  constexpr size_t kFields = 34;
  cx.reply.map(kFields + databases);
  reply_pair(cx.reply, "peak.allocated", stats.memory_peak);
  reply_pair(cx.reply, "total.allocated", used);
  reply_pair(cx.reply, "startup.allocated", stats.memory_at_start);
  reply_pair(cx.reply, "replication.backlog", 0);
  reply_pair(cx.reply, "clients.slaves", 0);
  reply_pair(cx.reply, "clients.normal", stats.client_buffer_bytes);
  reply_pair(cx.reply, "cluster.links", stats.cluster_link_bytes);
  reply_pair(cx.reply, "aof.buffer", stats.log_waiting_bytes);
  reply_pair(cx.reply, "lua.caches", stats.script_bytes);
  reply_pair(cx.reply, "functions.caches", 0);
  for (size_t db = 0; db < stats.databases.size(); db++) {
    const uint64_t there = stats.databases[db].keys;
    if (there == 0) continue;
    const double part = ratio(there, keys) * static_cast<double>(overhead);
    reply_database(cx, db, static_cast<uint64_t>(part));
  }
  reply_pair(cx.reply, "overhead.total", overhead);
  reply_pair(cx.reply, "keys.count", keys);
  reply_pair(cx.reply, "keys.bytes-per-key", keys == 0 ? 0 : net / keys);
  reply_pair(cx.reply, "dataset.bytes", stats.entry_bytes);
  reply_real(cx, "dataset.percentage", ratio(stats.entry_bytes, net) * 100);
  reply_real(cx, "peak.percentage", ratio(used, stats.memory_peak) * 100);
  reply_pair(cx.reply, "allocator.allocated", stats.allocator_allocated);
  reply_pair(cx.reply, "allocator.active", stats.allocator_active);
  reply_pair(cx.reply, "allocator.resident", stats.allocator_resident);
  reply_real(cx, "allocator-fragmentation.ratio",
             ratio(stats.allocator_active, stats.allocator_allocated));
  reply_pair(cx.reply, "allocator-fragmentation.bytes",
             beyond(stats.allocator_active, stats.allocator_allocated));
  reply_real(cx, "allocator-rss.ratio", ratio(stats.allocator_resident, stats.allocator_active));
  reply_pair(cx.reply, "allocator-rss.bytes",
             beyond(stats.allocator_resident, stats.allocator_active));
  reply_real(cx, "rss-overhead.ratio", ratio(stats.process_resident, stats.allocator_resident));
  reply_pair(cx.reply, "rss-overhead.bytes",
             beyond(stats.process_resident, stats.allocator_resident));
  reply_real(cx, "fragmentation", ratio(stats.process_resident, used));
  reply_pair(cx.reply, "fragmentation.bytes", beyond(stats.process_resident, used));
  // What Redis does not have.
  reply_pair(cx.reply, "pages.mapped", stats.pages_mapped);
  reply_pair(cx.reply, "pages.free", stats.pages_free);
  reply_pair(cx.reply, "pool.used", stats.pool_used);
  reply_pair(cx.reply, "pool.held", stats.pool_committed);
  reply_real(cx, "pool-fragmentation.ratio", ratio(stats.pool_committed, stats.pool_used));
  reply_pair(cx.reply, "metadata.bytes", overhead);
  reply_real(cx, "metadata.percentage", ratio(overhead, used) * 100);
}

// -- MEMORY CURVE

void cmd_memory_curve(Context& cx, Args args) {
  if (args.size() > 3) return cx.reply.error(err::kSyntax);
  const Bytes map = args.size() == 3 ? args[2] : Bytes();
  if (args.size() == 3 && (map.empty() || cx.server.maps.table()->find(map) == kNoMap))
    return cx.reply.error(err::kNoSuchMap);
  if (!cx.server.options.current().memory_curve) return cx.reply.error(err::kCurveIsOff);
  const std::vector<CurveStats> curves = cx.server.curves.stats();
  const auto curve = std::ranges::find(curves, map, &CurveStats::map);
  if (curve == curves.end())
    return cx.reply.error(map.empty() ? err::kCurveNeedsMaxmemory : err::kCurveNeedsMaxSize);
  cx.reply.array(curve->points.size());
  for (const CurvePoint& point : curve->points) {
    cx.reply.map(3);
    reply_pair(cx.reply, "bytes", point.bytes);
    reply_pair(cx.reply, "keys", point.keys);
    cx.reply.bulk("hit-ratio");
    point.hit_ratio ? cx.reply.real(std::round(*point.hit_ratio * 1e4) / 1e4) : cx.reply.null();
  }
}

// -- MEMORY DOCTOR

std::string remedy(const std::string& what, bool defragments) {
  return defragments
             ? what + " are being moved together now.\n"
             : "CONFIG SET activedefrag yes moves " + what + " together, above its thresholds.\n";
}

std::string memory_limit_report(uint64_t maxmemory) {
  const MemoryLimit limit = recent_memory_limit();
  std::string report;
  for (const auto& warning : {check_resident_memory(anonymous_resident_bytes(), limit),
                              check_maxmemory(maxmemory, limit)}) {
    if (warning) report += "- " + warning->text() + "\n";
  }
  return report;
}

std::string full_maps_report(std::span<const MapStats> maps) {
  const auto is_near = [](uint64_t used, uint64_t limit) {
    return limit > 0 && used >= limit - limit / 10;
  };
  std::string report;
  for (const MapStats& map : maps) {
    if (map.refused == 0 || !(is_near(map.bytes, map.max_bytes) || is_near(map.keys, map.max_keys)))
      continue;
    report += formatted(
        "- The map '{}' is at its max-size, and has refused {} writes: raise max-size, or let the "
        "map evict.\n",
        printable(map.name), map.refused);
  }
  return report;
}

std::string large_clients_report(const ServerStats& stats) {
  constexpr uint64_t kBytesPerClient = 200 * 1024;
  if (stats.clients == 0 || stats.client_buffer_bytes / stats.clients <= kBytesPerClient) return {};
  return "- Clients have " + human_bytes(stats.client_buffer_bytes) +
         " in buffers and other state: CLIENT LIST shows who reads too slowly (omem), sends too "
         "much "
         "(qbuf), or has many subscriptions or watched keys (tot-mem).\n";
}

std::string doctor_report(const ServerStats& stats) {
  constexpr uint64_t kWorthwhile = 5 << 20;  // bytes; below this, ratios mean nothing
  constexpr double kPeak = 1.5, kFragmented = 1.4;
  constexpr size_t kGapsPercent = 40;  // share of the allocated bytes from which gaps are reported
  const std::string findings = full_maps_report(stats.maps) + large_clients_report(stats);
  std::string report = memory_limit_report(stats.maxmemory) + findings;
  if (stats.keyspace_bytes < kWorthwhile && !findings.empty()) return report;
  if (stats.keyspace_bytes < kWorthwhile)
    return report + "There is so little data here that nothing can be said about its memory.\n";
  const bool fragmented = ratio(stats.process_resident, stats.keyspace_bytes) > kFragmented;
  if (fragmented && ratio(stats.memory_peak, stats.keyspace_bytes) > kPeak)
    report += "- At its peak the data took " + human_bytes(stats.memory_peak) + ", now " +
              human_bytes(stats.keyspace_bytes) +
              ": pages that are only partly empty stay with the process.\n";
  if (fragmented)
    report += "- The process holds " + human_bytes(stats.process_resident) + " for " +
              human_bytes(stats.keyspace_bytes) + " of data and tables.\n";
  const uint64_t free_pages = beyond(stats.allocator_resident, stats.allocator_active);
  if (fragmented && free_pages > kWorthwhile)
    report += "- The heap has " + human_bytes(free_pages) +
              " of free pages: MEMORY PURGE gives them back to the system.\n";
  // Without the pools, which the next line is about. stats.allocator_active includes them.
  const HeapGaps gaps = heap_gaps();
  if (gaps.bytes > kWorthwhile && gaps.percent > kGapsPercent)
    report += "- The heap has " + human_bytes(gaps.bytes) +
              " of gaps between long strings, and between parts of large collections: " +
              remedy("the strings", stats.defrag_percent > 0);
  if (stats.pool_committed > stats.pool_used + kWorthwhile &&
      ratio(stats.pool_committed, stats.pool_used) > kFragmented)
    report += "- The pools hold " + human_bytes(stats.pool_committed) + " for " +
              human_bytes(stats.pool_used) +
              " of entries: " + remedy("these", stats.defrag_percent > 0);
  const uint64_t metadata = beyond(stats.keyspace_bytes, stats.entry_bytes);
  const double metadata_percent = ratio(metadata, stats.maxmemory) * 100;
  if (stats.metadata_percent_allowed > 0 && metadata_percent > stats.metadata_percent_allowed)
    report +=
        "- Tables, pools and timers take " + human_bytes(metadata) +
        ", more than metadata-space-percentage allows of maxmemory: there are very many small "
        "keys.\n";
  if (stats.maxmemory > 0 && stats.keyspace_bytes > stats.maxmemory / 10 * 9)
    report += "- Over 90 % of maxmemory is used.\n";
  return report.empty() ? "Nothing is wrong with the memory of this server.\n" : report;
}

void cmd_memory_doctor(Context& cx, Args) {
  cx.reply.verbatim(
      doctor_report(gather_server_stats(cx.server, info_section::kMemory | info_section::kMaps)),
      "txt");
}

// -- MEMORY MALLOC-STATS

// Each size class that has blocks.
std::string pool_report(const Server& server) {
  Pool::ClassUsage classes[kSizeClasses];
  size_t used = 0, held = 0;
  for (const Shard* shard : server.shards) {
    const Pool& pool = shard->keyspace.pool();
    pool.add_usage(classes);
    used += pool.used_bytes();
    held += pool.committed_bytes();
  }
  std::string report;
  report += formatted("Pools of {} shards: {} bytes in blocks, {} held for them\n",
                      server.shards.size(), used, held);
  report +=
      formatted("Pages: {} bytes mapped in units of {}, {} free\n", server.pages.mapped_bytes(),
                server.pages.page_bytes(), server.pages.free_bytes());
  report +=
      formatted("{:>10} {:>12} {:>14} {:>14} {:>6}\n", "block", "blocks", "used", "held", "full");
  for (size_t i = 0; i < kSizeClasses; i++) {
    const size_t bytes = classes[i].blocks * kSizeClass[i].bytes();
    if (classes[i].run_bytes == 0) continue;
    report +=
        formatted("{:10} {:12} {:14} {:14} {:5.1f}%\n", kSizeClass[i].bytes(), classes[i].blocks,
                  bytes, classes[i].run_bytes, ratio(bytes, classes[i].run_bytes) * 100);
  }
  return report;
}

void cmd_memory_malloc_stats(Context& cx, Args) {
  cx.reply.verbatim(pool_report(cx.server) + "\n" + heap_report(), "txt");
}

void cmd_memory_purge(Context& cx, Args) {
  purge_heap();
  cx.server.pages.trim();
  heap_stats();  // so that the next INFO shows it
  cx.reply.ok();
}

constexpr Bytes kMemoryHelp[] = {
    "CURVE [<map>]",
    "    The hit ratio at 1/4, 1/2, 1, 2 and 4 times maxmemory, or the map's max-size.",
    "DOCTOR",
    "    What is noticeable about the memory.",
    "MALLOC-STATS",
    "    The size classes of the pools, and the report of the general heap's allocator.",
    "PURGE",
    "    Gives free pages back to the system.",
    "STATS",
    "    Where the bytes are.",
    "USAGE <key> [SAMPLES <count>]",
    "    The bytes of a key, its value and its place in the table.",
};

constexpr std::string_view kReportTips =
    "nondeterministic_output request_policy:all_shards response_policy:special";

constexpr CommandSpec kMemoryTable[] = {
    {.name = "memory|curve",
     .run = cmd_memory_curve,
     .arity = -2,
     .flags = kAdmin | kNoscript | kSolo,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of shards",
     .summary = "Estimates the hit ratio with less and with more memory.",
     .syntax = "[map]",
     .tips = kReportTips},
    {.name = "memory|doctor",
     .run = cmd_memory_doctor,
     .arity = 2,
     .flags = kSolo,
     .since = "4.0.0",
     .complexity = "O(N) where N is the number of shards",
     .summary = "Tells what is noticeable about the memory.",
     .tips = kReportTips},
    help_row<kMemoryHelp>("memory|help", "Explains the subcommands of MEMORY.", "4.0.0"),
    {.name = "memory|malloc-stats",
     .run = cmd_memory_malloc_stats,
     .arity = 2,
     .flags = kSolo,
     .route = Route::kAll,
     .since = "4.0.0",
     .complexity = "Depends on how much memory is allocated: about 1 ms for each GB of keys",
     .summary = "Returns the size classes of the pools and the report of the general heap.",
     .tips = kReportTips},
    {.name = "memory|purge",
     .run = cmd_memory_purge,
     .arity = 2,
     .flags = kSolo,
     .since = "4.0.0",
     .complexity = "Depends on how much memory is free; may take milliseconds",
     .summary = "Gives free pages back to the system.",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    {.name = "memory|stats",
     .run = cmd_memory_stats,
     .arity = 2,
     .flags = kSolo,
     .since = "4.0.0",
     .complexity = "O(N) where N is the number of shards",
     .summary = "Returns where the bytes are.",
     .tips = kReportTips},
    {.name = "memory|usage",
     .run = cmd_memory_usage,
     .arity = -3,
     .flags = kReadonly | kBypassesStores,
     .key_flags = "RO",
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Returns the bytes of a key and its value.",
     .syntax = "key [SAMPLES count:integer]"},
};

constexpr CommandSpec kMemoryRows[] = {
    {.name = "memory",
     .arity = -2,
     .since = "4.0.0",
     .summary = "A container for commands that look at memory.",
     .subcommands = kMemoryTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kMemoryCommands =
    command_rows<kMemoryRows, kServerGroup>();

}  // namespace cobnut
