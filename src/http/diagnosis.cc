#include "http/diagnosis.h"

#include <algorithm>
#include <optional>

namespace cobnut::http {
namespace {

using Finding = std::optional<Diagnosis>;

Diagnosis bad(std::string finding, std::string advice) {
  return {Diagnosis::Level::kBad, std::move(finding), std::move(advice)};
}
Diagnosis warning(std::string finding, std::string advice) {
  return {Diagnosis::Level::kWarning, std::move(finding), std::move(advice)};
}

std::string count_of(uint64_t count, const char* one, const char* many) {
  return std::to_string(count) + " " + (count == 1 ? one : many);
}

Finding check_process(const Symptoms& now) {
  if (now.is_stalled)
    return bad("A thread has stood still for a minute.", "Its clients get no replies. Restart.");
  if (now.readiness == Readiness::kStopping)
    return warning("Stopping.", "The server waits for its replicas and for the disk.");
  if (now.readiness != Readiness::kLoading) return std::nullopt;
  const uint64_t percent = now.stats.loaded_bytes * 100 / (now.stats.loading_bytes + 1);
  return warning("Loading: " + std::to_string(percent) + " % are read.",
                 "Clients get the error LOADING until all keys are there.");
}

Finding check_cluster(const Symptoms& now) {
  if (now.cluster == nullptr) return std::nullopt;
  if (!now.stats.cluster.waits_for.empty()) {
    return bad(
        "This node waits for others before it takes over.",
        "They may have writes that it lacks. Start them again: the list of nodes names them.");
  }
  if (!now.cluster->is_down) {
    if (now.stats.cluster.serves) return std::nullopt;
    return bad(
        "Commands with keys wait.",
        "This node cannot be sure that it still is a master. See whether it reaches the others.");
  }
  const size_t ownerless = kSlots - now.cluster->slots_assigned;
  if (ownerless > 0) {
    return bad(
        "The cluster is down: " + count_of(ownerless, "slot has", "slots have") + " no owner.",
        "Form the cluster, or run redis-cli --cluster fix.");
  }
  return bad("The cluster is down.",
             "A master has failed, or this node does not reach most masters. Bring them back.");
}

Finding check_disk(const Symptoms& now) {
  if (now.stats.log_on && (now.lacks_disk || !now.stats.log_write_ok)) {
    return bad("The disk of the log is full, or has failed.",
               "Writes are refused. Free some space, and read the server's log.");
  }
  if (!now.stats.last_save_ok)
    return bad("The last save has failed.",
               "The server's log says why. Mend that, and run BGSAVE.");
  return std::nullopt;
}

Finding check_tier(const Symptoms& now) {
  const TierStats& tier = now.stats.tier;
  if (tier.state == TierState::kReadTimeout) {
    return bad("The disk of the tier does not answer.",
               "Commands that need a cold value get the error TIER. Check the drive.");
  }
  if (tier.state == TierState::kReadError) {
    return bad("Reads from the tier fail.",
               "Commands that need a cold value get the error TIER. Check the drive.");
  }
  if (tier.state == TierState::kWriteError) {
    return bad("Writes to the tier fail.",
               "The memory limit evicts keys or refuses writes meanwhile. Check the drive.");
  }
  if (tier.read_errors > 0 && now.stats.log_on && !now.stats.log_compaction_ok) {
    return bad("The log cannot be compacted, so it grows.",
               "If the server's log names a key whose cold value is lost, set or delete that key.");
  }
  if (now.history.last_minute("tier_read_errors") > 0) {
    return bad("Cold reads have failed in the last minute.",
               "A key whose value is lost is evicted, or gives the error TIER. Check the drive.");
  }
  if (tier.state != TierState::kFull) return std::nullopt;
  return warning(
      "The tier is full.",
      "The memory limit evicts keys or refuses writes. Delete keys, or raise tier-size.");
}

Finding check_replication(const Symptoms& now) {
  const ServerStats& stats = now.stats;
  if (stats.replica && stats.replica->syncs)
    return warning("All keys of the master are arriving.", "Reads give old data until then.");
  if (stats.replica && !stats.replica->link_is_up) {
    return bad("This replica has no link to its master.",
               "Its data grow old. See whether the master runs, and read the server's log.");
  }
  if (!stats.replica && stats.replicas_good < stats.replicas_wanted) {
    return bad("Too few replicas follow this master.",
               "Writes are refused. Start a replica, or lower min-replicas-to-write.");
  }
  return std::nullopt;
}

Finding check_stores(const Symptoms& now) {
  Finding finding;
  for (const MapStats& map : now.stats.maps) {
    if (!map.store) continue;
    if (map.store->is_fenced)
      return bad("Another server has fenced a store.",
                 "It gets no writes from here. See MAP.STORE.");
    if (!map.store->is_up)
      return bad("A store is away.", "Loads fail, and writes wait. MAP.STORE has the cause.");
    if (map.store->set_aside > 0)
      finding = warning("Writes for a store are set aside.", "MAP.STORE lists and retries them.");
  }
  return finding;
}

Finding check_limits(const Symptoms& now) {
  const ServerStats& stats = now.stats;
  const uint64_t nearly_full = stats.maxmemory - stats.maxmemory / 50;
  // A map with an eviction of its own, or with values for the tier, makes room under any policy.
  const auto makes_room = [&](const MapStats& map) {
    return (map.evicted > 0 && map.keys > 0) ||
           (stats.tier.state == TierState::kOk && map.tier && map.tier->tierable_bytes > 0);
  };
  if (stats.maxmemory > 0 && stats.maxmemory_policy == "noeviction" &&
      std::ranges::none_of(stats.maps, makes_room) && stats.keyspace_bytes >= nearly_full) {
    if (stats.tier.state == TierState::kFull) {
      return bad("The memory and the tier are full.",
                 "Writes are refused at the limit. Raise tier-size, or choose a maxmemory-policy.");
    }
    return bad("The memory is full.",
               "Writes are refused at the limit. Raise maxmemory, or choose a maxmemory-policy.");
  }
  if (now.history.last_minute("rejected_connections") > 0) {
    return warning("Connections were refused in the last minute.",
                   "Either maxclients is reached, or protected mode keeps other machines out.");
  }
  if (now.history.last_minute("aof_delayed_fsync") > 0)
    return warning("The disk is slow.", "A sync of the log took more than a second.");
  return std::nullopt;
}

Finding check_backups(const Symptoms& now) {
  if (now.history.last_minute("cluster_replies_without_backup") > 0) {
    return warning("Writes were answered without a backup in the last minute.",
                   "They are lost if this node fails before a backup has them. Bring one back.");
  }
  const uint64_t missing = now.stats.cluster.backups_missing;
  if (missing == 0) return std::nullopt;
  return warning(count_of(missing, "backup is", "backups are") + " missing.",
                 "Give this master another replica, or lower backup-count and async-backup-count.");
}

Finding check_nodes(const Symptoms& now) {
  if (now.cluster == nullptr) return std::nullopt;
  const auto silent = std::ranges::count_if(now.cluster->nodes, [](const NodeView& node) {
    return node.has(node_flag::kFailed | node_flag::kSuspected);
  });
  if (silent == 0) return std::nullopt;
  return warning(count_of(static_cast<uint64_t>(silent), "node does", "nodes do") + " not answer.",
                 "Start such a node again, or remove it with CLUSTER FORGET.");
}

// A low hit ratio alone says nothing about the size: the keys may never have been there. The table
// forgets a key that has gone soon, so the count is too low if anything.
Finding check_cache_size(const Symptoms& now) {
  constexpr double kMissesLeast = 100, kPercentLeast = 10;  // below that it may be chance
  const double misses = now.history.last_minute("keyspace_misses");
  if (misses < kMissesLeast) return std::nullopt;
  const double returned = std::min({now.history.last_minute("cobnut_returned_keys"),
                                    now.history.last_minute("evicted_keys"), misses});
  const double percent = 100 * returned / misses;
  if (percent < kPercentLeast) return std::nullopt;
  return Diagnosis{.advice = "At least " + std::to_string(static_cast<int>(percent)) +
                             " % of the misses were for keys that had been evicted. More memory "
                             "would help."};
}

}  // namespace

// Of two findings of one level, that of the earlier check counts.
Diagnosis diagnose(const Symptoms& symptoms) {
  if (Finding finding = check_process(symptoms)) return *finding;
  Finding worst;
  for (const auto check : {check_cluster, check_disk, check_tier, check_replication, check_stores,
                           check_backups, check_limits, check_nodes, check_cache_size}) {
    Finding finding = check(symptoms);
    if (finding && (!worst || finding->level > worst->level)) worst = std::move(finding);
  }
  return worst.value_or(Diagnosis{});
}

}  // namespace cobnut::http
