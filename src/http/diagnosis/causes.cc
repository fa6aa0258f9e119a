#include "http/diagnosis/causes.h"

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "http/diagnosis/group_causes.h"

namespace cobnut::http {
namespace {

std::string name_in_finding(const std::string& name) {
  constexpr size_t kBytesShown = 40;
  return "'" + printable(name, kBytesShown) + "'";
}

bool is_near_limit(uint64_t used, uint64_t limit) {
  return limit > 0 && used >= limit - limit / 50;
}

// The map has refused writes, and has no room for two more keys of its mean size.
bool is_refusing_map(const MapStats& map) {
  if (map.refused == 0 || map.keys == 0) return false;
  return is_near_limit(map.keys, map.max_keys) ||
         is_near_limit(map.bytes + 2 * map.bytes / map.keys, map.max_bytes);
}

Cause cause_of_full_map(const MapStats& map) {
  return {"The map " + name_in_finding(map.name) + " is full.",
          "Raise its max-size, delete some of its keys, or let it evict."};
}

// A map that evicts or has a tier is always near its limit.
MaybeCause risk_in_maps(const Symptoms& now) {
  for (const MapStats& map : now.stats.maps) {
    if (is_refusing_map(map) && map.evicted == 0 && !map.tier) return cause_of_full_map(map);
  }
  return std::nullopt;
}

MaybeCause risk_in_settings(const Symptoms& now) {
  if (const uint64_t count = now.stats.settings_unapplied; count > 0) {
    return Cause{
        count_in_words(count, "kept setting is", "kept settings are") + " not in force here.",
        "The settings view says why. Mend that, or undo the change."};
  }
  constexpr char kAdvice[] = "Give the nodes the same file, and send each CONFIG RELOAD.";
  if (!now.difference_of_node.empty()) return Cause{now.difference_of_node, kAdvice};
  if (!now.stats.maps_differ_from_master || now.stats.failover) return std::nullopt;
  return Cause{"This replica has other maps than its master.", kAdvice};
}

Cause cause_of_missing_indexes(const std::vector<std::string>& missing) {
  return {count_in_words(missing.size(), "search index of the old server is",
                         "search indexes of the old server are") +
              (missing.size() == 1 ? " missing: " : " missing, such as ") + missing[0] + ".",
          "Searches fail until it is created. cobnut --check-redis URL --print-indexes prints the "
          "commands. FT.DROPINDEX dismisses an index that you do not need."};
}

MaybeCause risk_in_indexes(const Symptoms& now) {
  const ServerStats& stats = now.stats;
  if (!stats.missing_indexes.empty()) return cause_of_missing_indexes(stats.missing_indexes);
  if (stats.maxmemory == 0 || stats.keyspace_bytes <= stats.maxmemory) return std::nullopt;
  const auto index = std::ranges::find_if(stats.indexes, &SearchIndexStats::backfilling);
  if (index == stats.indexes.end()) return std::nullopt;
  return Cause{"The index " + name_in_finding(index->name) + " is being built at the memory limit.",
               "Searches fail if it does not fit. Raise maxmemory, or drop the index."};
}

MaybeCause risk_in_durability(const Symptoms& now) {
  for (const MapStats& map : now.stats.maps) {
    if (map.store && map.store->set_aside > 0) {
      return Cause{"The map " + name_in_finding(map.name) + " has dead-lettered writes.",
                   "Its store has refused them. MAP.STORE lists and retries them."};
    }
    if (map.store && map.store->lost_commits > 0) {
      return Cause{"The database of the map " + name_in_finding(map.name) + " has lost commits.",
                   "It lacks writes that it had confirmed. The log has the time."};
    }
  }
  if (now.history.last_minute("cluster_replies_without_backup") > 0) {
    return Cause{"Writes were acknowledged without a synchronous replica in the last minute.",
                 "They are lost if this node fails before a replica has them. Bring one back."};
  }
  const uint64_t missing = now.stats.cluster.backups_missing;
  if (missing == 0) return std::nullopt;
  return Cause{count_in_words(missing, "replica is", "replicas are") + " missing.",
               "Give this master another replica, or lower backup-count and async-backup-count."};
}

MaybeCause risk_in_writers_table(const Symptoms& now) {
  for (const MapStats& map : now.stats.maps) {
    if (!map.store || map.store->writers_flaw.empty()) continue;
    return Cause{"The map " + name_in_finding(map.name) + " cannot use the table cobnut_writers.",
                 "A crash can store a write twice. MAP.STORE has the SQL that mends the table."};
  }
  return std::nullopt;
}

MaybeCause risk_in_index_fields(const Symptoms& now) {
  for (const MapStats& map : now.stats.maps) {
    if (!map.store || map.store->index_warning.empty()) continue;
    return Cause{
        "An index has a field that no row of the map " + name_in_finding(map.name) + " can fill.",
        "Its searches miss rows. Correct the field as index-warning of MAP.STORE says."};
  }
  return std::nullopt;
}

MaybeCause risk_in_limits(const Symptoms& now) {
  if (now.stats.tier.state == TierState::kFull) {
    return Cause{
        "The tier is full.",
        "The memory limit evicts keys or refuses writes. Delete keys, or raise tier-size."};
  }
  if (now.history.last_minute("rejected_connections") > 0) {
    return Cause{"Connections were refused in the last minute.",
                 "Either maxclients was reached, or protected mode keeps other machines out."};
  }
  if (now.history.last_minute("aof_delayed_fsync") > 0)
    return Cause{"The disk is slow.", "A sync of the AOF took more than a second."};
  return std::nullopt;
}

MaybeCause cause_of_warning(const std::optional<MemoryWarning>& warning) {
  return warning ? Cause{warning->finding, warning->advice} : MaybeCause();
}

MaybeCause risk_in_resident_memory(const Symptoms& now) {
  return cause_of_warning(check_resident_memory(now.anonymous_resident, now.memory_limit));
}

MaybeCause risk_in_maxmemory(const Symptoms& now) {
  return cause_of_warning(check_maxmemory(now.stats.maxmemory, now.memory_limit));
}

// The hit ratio that the limit at this point adds to today's. 0: one of the two is not known.
double gain_in_hits(const CurveStats& curve, size_t point) {
  const std::optional<double> today = curve.points[kMeasuredPoint].hit_ratio;
  const std::optional<double> then = curve.points[point].hit_ratio;
  return today && then ? *then - *today : 0;
}

// It rounds up, and CONFIG SET and MAP.SET accept the result.
std::string limit_text(uint64_t bytes) {
  const uint64_t kb = (bytes + 1023) / 1024;
  return kb < 1024 ? std::to_string(kb) + "kb" : std::to_string((kb + 1023) / 1024) + "mb";
}

std::string advice_of_curve(const CurveStats& curve, size_t point) {
  const auto percent = [&](size_t at) {
    return fixed_point_text(100 * curve.points[at].hit_ratio.value_or(0), 0) + " %";
  };
  const CurvePoint& then = curve.points[point];
  const std::string limit =
      curve.limits_keys ? count_in_words(then.keys, "key", "keys") : limit_text(then.bytes);
  const std::string change =
      curve.map.empty() ? "A maxmemory of " + limit + " would raise the hit ratio"
                        : "A max-size of " + limit + " would raise the hit ratio of the map " +
                              name_in_finding(curve.map);
  return change + " from " + percent(kMeasuredPoint) + " to about " + percent(point) + ".";
}

// A transfer takes some time too. The manual's alert allows as much.
constexpr uint64_t kArchiveSlackSeconds = 60;

MaybeCause risk_in_archive(const Symptoms& now) {
  const ArchiveStats& archive = now.stats.archive;
  if (archive.state == ArchiveState::kFailing) {
    return Cause{"The archive is failing.", "The error is: " + printable(archive.error) + "."};
  }
  if (archive.restored_as == "copy") {
    return Cause{"This server is a copy, and writes to no store.",
                 "If it replaces the original, send ARCHIVE AS SUCCESSOR."};
  }
  if (!archive.error.empty())
    return Cause{"This server archives nothing.",
                 "The cause is: " + printable(archive.error) + "."};
  if (archive.age_s <= archive.interval_s + kArchiveSlackSeconds) return std::nullopt;
  return Cause{"The archive is behind.",
               "Unless a large base is being sent, check the bucket and the network to it."};
}

}  // namespace

std::string count_in_words(uint64_t count, const char* one, const char* many) {
  std::string digits = std::to_string(count);
  for (size_t end = digits.size(); end > 3; end -= 3) digits.insert(end - 3, 1, ',');
  return digits + " " + (count == 1 ? one : many);
}

MaybeCause cause_in_cluster(const Symptoms& now) {
  if (now.cluster == nullptr) return cause_in_group(now);
  if (!now.stats.cluster.waits_for.empty()) {
    return Cause{
        "This node waits for others before it takes over.",
        "They may have writes that it lacks. Start them again: the cluster view names them."};
  }
  if (!now.cluster->is_down) {
    if (now.stats.cluster.serves) return std::nullopt;
    return Cause{"This node cannot be sure that it still is a master.",
                 "Commands with keys wait. Check whether it reaches the other nodes."};
  }
  if (const size_t ownerless = kSlots - now.cluster->slots_assigned; ownerless > 0) {
    return Cause{"The cluster is down: " + count_in_words(ownerless, "slot has", "slots have") +
                     " no owner.",
                 "Form the cluster, or run redis-cli --cluster fix."};
  }
  return Cause{"The cluster is down.",
               "A master has failed, or this node does not reach most masters. Bring them back."};
}

MaybeCause cause_in_nodes(const Symptoms& now) {
  if (now.cluster == nullptr) return cause_in_members(now);
  const auto silent = std::ranges::count_if(now.cluster->nodes, [](const NodeView& node) {
    return node.has(node_flag::kFailed | node_flag::kSuspected);
  });
  if (silent == 0) return std::nullopt;
  return Cause{
      count_in_words(static_cast<uint64_t>(silent), "node does", "nodes do") + " not answer.",
      "Start such a node again, or remove it with CLUSTER FORGET."};
}

MaybeCause cause_in_disk(const Symptoms& now) {
  if (now.stats.log_on && (now.lacks_disk || !now.stats.log_write_ok)) {
    return Cause{"The disk of the AOF is full, or has failed.",
                 "Writes are refused. Free some space, and read the server log."};
  }
  if (now.stats.last_save_ok) return std::nullopt;
  return Cause{"The last save has failed.", "The server log says why. Fix that, and run BGSAVE."};
}

MaybeCause cause_in_tier(const Symptoms& now) {
  constexpr const char* kReadsFail =
      "Commands that need a cold value get the error TIER. Check the drive.";
  const TierStats& tier = now.stats.tier;
  if (tier.state == TierState::kReadTimeout)
    return Cause{"The disk of the tier does not answer.", kReadsFail};
  if (tier.state == TierState::kReadError) return Cause{"Reads from the tier fail.", kReadsFail};
  if (tier.state == TierState::kWriteError) {
    return Cause{"Writes to the tier fail.",
                 "The memory limit evicts keys or refuses writes meanwhile. Check the drive."};
  }
  if (tier.read_errors > 0 && now.stats.log_on && !now.stats.log_compaction_ok) {
    return Cause{"The AOF cannot be compacted, so it grows.",
                 "If the server log names a key whose cold value is lost, set or delete that key."};
  }
  if (now.history.last_minute("tier_read_errors") <= 0) return std::nullopt;
  return Cause{"Cold reads have failed in the last minute.",
               "A key whose value is lost is evicted, or gives the error TIER. Check the drive."};
}

MaybeCause cause_in_replication(const Symptoms& now) {
  if (MaybeCause cause = cause_in_group(now)) return cause;
  const std::optional<ServerStats::Replica>& replica = now.stats.replica;
  if (!replica) {
    if (!now.requires_replicas || now.stats.replicas_good >= now.stats.replicas_wanted)
      return std::nullopt;
    return Cause{"Too few replicas follow this master.",
                 "Writes are refused. Start a replica, or lower min-replicas-to-write."};
  }
  if (replica->syncs)
    return Cause{"A full sync from the master is running.", "The data is stale until it ends."};
  if (!replica->link_is_up) {
    return Cause{
        "This replica has no link to its master.",
        "Its data is getting stale. Check whether the master runs, and read the server log."};
  }
  if (!replica->has_diverged) return std::nullopt;
  return Cause{"Commands from the master have failed or differed here, so its data may differ.",
               "The server log names them. Fix the cause, then restart the replica without its AOF "
               "and snapshot, so that it makes a full sync."};
}

MaybeCause cause_in_mirror(const std::string& name, const MirrorStats& mirror) {
  if (mirror.state == MirrorState::kStandby) return std::nullopt;
  if (mirror.state == MirrorState::kFull) {
    return Cause{"The table of the mirror " + name + " does not fit.",
                 "Its queries fail within max-stale. Raise maxmemory or its max-size, or give it "
                 "the tier."};
  }
  if (mirror.holding_ms > 0) {
    const std::string effect =
        mirror.method == MirrorMethod::kCompare ? "So its rows can be older than that. "
        : mirror.method == MirrorMethod::kPoll  ? "So its queries fail at times. "
                                                : "So its queries fail after a reset. ";
    return Cause{
        "The mirror " + name + " cannot compare its table within max-stale.",
        formatted("{}A max-stale of {} s would hold.", effect, mirror.holding_ms / 1000 + 1)};
  }
  if (mirror.state == MirrorState::kFailing && mirror.serves) {
    return Cause{"The mirror " + name + " cannot load all rows.",
                 "Its queries work until max-stale has passed. MAP.STORE has the cause."};
  }
  if (mirror.state != MirrorState::kWhole && !mirror.serves) {
    return Cause{"The mirror " + name + " is not whole.",
                 "Its queries wait or fail. MAP.STORE has the progress and the cause."};
  }
  if (mirror.left_out == 0) return std::nullopt;
  return Cause{"The mirror " + name + " leaves rows out of its queries.",
               "MAP.STORE counts them, and names one with its cause."};
}

MaybeCause cause_in_stores(const Symptoms& now) {
  MaybeCause cause;
  for (const MapStats& map : now.stats.maps) {
    if (!map.store) continue;
    const std::string name = name_in_finding(map.name);
    if (map.store->is_fenced && now.stats.archive.restored_as == "copy") continue;
    if (map.store->is_fenced) {
      return Cause{"Another server has fenced the store of the map " + name + ".",
                   "It gets no writes from here. See MAP.STORE."};
    }
    if (!map.store->is_up) {
      return Cause{"The store of the map " + name + " is unreachable.",
                   "Loads fail, and writes wait or fail. MAP.STORE has the cause."};
    }
    if (!map.store->held_up_by.empty()) {
      return Cause{
          "The writes of the map " + name + " are held up.",
          "They wait for a row that is locked, or for a slow write. MAP.STORE has the key."};
    }
    if (map.store->follow && !map.store->follow->has_stream && !now.stats.replica) {
      cause = Cause{"The map " + name + " has no change stream.",
                    "Reads may be as old as max-stale, and more of them go to the database. "
                    "MAP.STORE has the cause."};
    }
    if (!cause && map.store->mirror) cause = cause_in_mirror(name, *map.store->mirror);
  }
  return cause;
}

MaybeCause cause_in_memory(const Symptoms& now) {
  const ServerStats& stats = now.stats;
  // A map with an eviction of its own, or with values for the tier, makes room under any policy.
  const auto makes_room = [&](const MapStats& map) {
    return (map.evicted > 0 && map.keys > 0) ||
           (stats.tier.state == TierState::kOk && map.tier && map.tier->tierable_bytes > 0);
  };
  if (!is_near_limit(stats.keyspace_bytes, stats.maxmemory) ||
      std::ranges::any_of(stats.maps, makes_room))
    return std::nullopt;
  if (stats.maxmemory_policy.starts_with("volatile-") &&
      std::ranges::none_of(stats.databases, &ServerStats::Database::expiring)) {
    return Cause{"The memory is full, and no key has a TTL.",
                 "The policy " + stats.maxmemory_policy +
                     " evicts only keys with a TTL. Raise maxmemory, or choose an allkeys policy."};
  }
  if (stats.maxmemory_policy != "noeviction") return std::nullopt;
  if (stats.tier.state == TierState::kFull) {
    return Cause{"The memory and the tier are full.",
                 "Writes are refused at the limit. Raise tier-size, or choose a maxmemory-policy."};
  }
  return Cause{"The memory is full.",
               "Writes are refused at the limit. Raise maxmemory, or choose a maxmemory-policy."};
}

MaybeCause cause_in_maps(const Symptoms& now) {
  if (MaybeCause cause = risk_in_maps(now)) return cause;
  const auto map = std::ranges::find_if(now.stats.maps, is_refusing_map);
  return map == now.stats.maps.end() ? MaybeCause() : cause_of_full_map(*map);
}

MaybeCause cause_in_pause(const Symptoms& now) {
  if (now.stats.pause_left_ms <= 0) return std::nullopt;
  const auto left_s = static_cast<uint64_t>(now.stats.pause_left_ms + 999) / 1000;
  const std::string end = "The pause ends in " + count_in_words(left_s, "second", "seconds");
  if (now.stats.paused_actions == "all") return Cause{"All commands are paused.", end + "."};
  return Cause{"Writes are paused.", end + ", or with CLIENT UNPAUSE."};
}

std::vector<Cause> all_risks(const Symptoms& now) {
  std::vector<Cause> risks;
  for (const auto find : {cause_in_cluster,  cause_in_disk,        risk_in_resident_memory,
                          cause_in_tier,     cause_in_replication, cause_in_stores,
                          cause_in_pause,    cause_in_memory,      risk_in_archive,
                          risk_in_maps,      risk_in_index_fields, risk_in_indexes,
                          risk_in_group,     risk_in_durability,   risk_in_limits,
                          cause_in_nodes,    risk_in_settings,     risk_in_differences,
                          risk_in_maxmemory, risk_in_writers_table}) {
    if (MaybeCause cause = find(now)) risks.push_back(std::move(*cause));
  }
  return risks;
}

std::string archive_age_in_words(const ArchiveStats& archive) {
  if (archive.state == ArchiveState::kStarting) return "The archive is getting a new base.";
  if (archive.state == ArchiveState::kWaiting || archive.state == ArchiveState::kCopy) return "";
  if (archive.age_s == 0)
    return archive.state == ArchiveState::kOk ? "The archive has every change." : "";
  return "The newest restorable point is " + count_in_words(archive.age_s, "second", "seconds") +
         " old.";
}

bool may_want_memory(const SampleHistory& history) {
  constexpr double kMissesLeast = 100;  // fewer are not worth any memory
  return history.last_minute("evicted_keys") > 0 &&
         history.last_minute("keyspace_misses") >= kMissesLeast;
}

// It names the smallest step that is worth it, and for this step the curve that gains most.
std::string memory_advice(const Symptoms& now) {
  constexpr double kGainLeast = 0.05;  // a smaller one may be the error of the estimate
  if (now.curves.empty() || !may_want_memory(now.history)) return {};
  for (size_t point = kMeasuredPoint + 1; point < kCurvePoints; point++) {
    const auto gain = [point](const CurveStats& curve) { return gain_in_hits(curve, point); };
    const CurveStats& best = *std::ranges::max_element(now.curves, {}, gain);
    if (gain(best) >= kGainLeast) return advice_of_curve(best, point);
  }
  return {};
}

}  // namespace cobnut::http
