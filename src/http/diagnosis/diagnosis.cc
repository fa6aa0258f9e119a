#include "http/diagnosis/diagnosis.h"

#include <sys/statvfs.h>

#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "http/diagnosis/causes.h"
#include "http/diagnosis/group_causes.h"
#include "memory/process_memory.h"
#include "server_state/cluster.h"

namespace cobnut::http {
namespace {

// What the first line says about one kind of error or wait.
template <typename Kind>
struct Harm {
  Kind kind;
  const char* what;
  const char* advice;  // if no cause is found
  MaybeCause (*find_cause)(const Symptoms&) = nullptr;
  Diagnosis::Level level = Diagnosis::Level::kBad;
};

constexpr const char* kSlowScriptAdvice =
    "A script or function is still running. SCRIPT KILL or FUNCTION KILL ends it, unless it has "
    "written.";

// The kinds that a client may have caused as well as the server are warnings.
constexpr Harm<ErrorKind> kErrorHarms[] = {
    {ErrorKind::kMemory, "Writes fail with OOM",
     "Nothing can be evicted to make room. Raise maxmemory, or delete keys.", cause_in_memory},
    {ErrorKind::kMapFull, "Writes to a map fail with OOM",
     "They do not fit into its max-size. The maps view shows which map refuses writes.",
     cause_in_maps},
    {ErrorKind::kIndexMemory, "Searches fail with OOM",
     "An index does not fit into the memory. Raise maxmemory, or drop the index."},
    {ErrorKind::kBusy, "Commands fail with BUSY", kSlowScriptAdvice},
    {ErrorKind::kDisk, "Writes fail with MISCONF",
     "The server cannot write to its disk. The server log says why.", cause_in_disk},
    {ErrorKind::kReplicas, "Writes fail for lack of replicas",
     "Check the replicas of this master, and the network to them.", cause_in_replication},
    {ErrorKind::kLoading, "Commands fail with LOADING", "This ends when all keys are loaded."},
    {ErrorKind::kMasterDown, "Commands fail with MASTERDOWN",
     "Check whether this server reaches its master, or the other members of its group.",
     cause_in_replication},
    {ErrorKind::kClusterDown, "Commands fail with CLUSTERDOWN",
     "Some slots have no working master. See the cluster view.", cause_in_cluster},
    {ErrorKind::kReadOnly, "This replica refuses commands that need the master",
     "Some clients may have missed a failover. Point them at the master.", nullptr,
     Diagnosis::Level::kWarning},
    {ErrorKind::kTryAgain, "Commands fail with TRYAGAIN",
     "This is normal for a moment while slots migrate or an index changes.", cause_in_nodes,
     Diagnosis::Level::kWarning},
    {ErrorKind::kSearchPeer, "Searches fail on another master",
     "Check that each master is reachable, accepts masteruser, and has the index.", cause_in_nodes},
    {ErrorKind::kTimeout, "Searches time out",
     "Narrow the queries or raise their TIMEOUT. An index that is being built also delays them.",
     nullptr, Diagnosis::Level::kWarning},
    {ErrorKind::kStore, "Commands fail with STORE",
     "A store fails or is too slow. MAP.STORE has the cause.", cause_in_stores},
    {ErrorKind::kTier, "Commands fail with TIER", "Cold values cannot be read. Check the drive.",
     cause_in_tier},
    {ErrorKind::kConnections, "Connections are refused",
     "Raise maxclients and the limit of open files, or look for a client that leaks connections."},
    {ErrorKind::kResources, "Commands fail at a limit of the system",
     "The process gets no more threads or memory. Check ulimit and the container's limits."},
};
static_assert(std::size(kErrorHarms) == kErrorKinds - 2, "all but kClient and kRedirect");

MaybeCause cause_in_scripts(const Symptoms& now) {
  if (now.clients.waiting[static_cast<size_t>(WaitKind::kScript)] == 0) return std::nullopt;
  return Cause{"A script or function holds their lock stripes.",
               "SCRIPT KILL or FUNCTION KILL ends it, unless it has written."};
}

constexpr Harm<WaitKind> kWaitHarms[] = {
    {WaitKind::kStripe, "locked keys",
     "A slow command holds their lock stripes. SLOWLOG will show it when it ends.",
     cause_in_scripts},
    {WaitKind::kScript, "a script to end", kSlowScriptAdvice, nullptr, Diagnosis::Level::kWarning},
    {WaitKind::kPause, "CLIENT PAUSE to end", "A client has paused the server.", cause_in_pause},
    {WaitKind::kFailover, "a failover",
     "A replica has to catch up first, or master-port reaches no master. Check that all servers "
     "run.",
     cause_in_group},
    {WaitKind::kLease, "the other nodes to confirm this master",
     "Check whether this node reaches the others.", cause_in_cluster},
    {WaitKind::kDisk, "the disk", "It does not keep up with the writes. Check the drive.",
     cause_in_disk},
    {WaitKind::kReplicas, "replicas", "A replica is slow or unreachable. Check it and its network.",
     cause_in_nodes},
    {WaitKind::kMemory, "free memory", "Clients write faster than eviction or the tier makes room.",
     cause_in_tier},
    {WaitKind::kIndex, "a search index",
     "The index is still being built, or clients write faster than their keys are indexed."},
    {WaitKind::kMigration, "a slot migration", "Check the node that receives the keys.",
     cause_in_nodes},
    {WaitKind::kSubscribers, "subscribers", "Clients publish faster than messages are delivered."},
    {WaitKind::kStore, "a store", "Its database is slow or unreachable. See MAP.STORE.",
     cause_in_stores},
    {WaitKind::kTier, "cold values", "The disk of the tier is slow. Check the drive.",
     cause_in_tier},
};
static_assert(std::size(kWaitHarms) == kWaitKinds - 1, "all but kThread");

// The harm of this level with the highest count, and that count. nullptr: there is none.
template <typename Kind, size_t kRows>
std::pair<const Harm<Kind>*, uint64_t> commonest_harm(const Harm<Kind> (&harms)[kRows],
                                                      std::span<const uint64_t> counts,
                                                      Diagnosis::Level level) {
  std::pair<const Harm<Kind>*, uint64_t> most{nullptr, 0};
  for (const Harm<Kind>& harm : harms) {
    const uint64_t count = counts[static_cast<size_t>(harm.kind)];
    if (harm.level == level && count > most.second) most = {&harm, count};
  }
  return most;
}

template <typename Kind>
Diagnosis explain_harm(const Harm<Kind>& harm, std::string finding, const Symptoms& now) {
  const MaybeCause cause = harm.find_cause != nullptr ? harm.find_cause(now) : MaybeCause();
  return {harm.level, std::move(finding),
          cause ? cause->finding + " " + cause->advice : harm.advice};
}

std::optional<Diagnosis> diagnose_clients(const Symptoms& now, Diagnosis::Level level) {
  if (const auto [harm, count] = commonest_harm(kErrorHarms, now.clients.errors, level);
      count > 0) {
    return explain_harm(*harm,
                        std::string(harm->what) + ": " + count_in_words(count, "error", "errors") +
                            " in the last " + fixed_point_text(now.clients.seconds, 0) +
                            " seconds.",
                        now);
  }
  const auto [harm, count] = commonest_harm(kWaitHarms, now.clients.waiting, level);
  if (count == 0) return std::nullopt;
  return explain_harm(
      *harm,
      count_in_words(count, "request is", "requests are") + " waiting for " + harm->what + ".",
      now);
}

std::optional<Diagnosis> diagnose_process(const Symptoms& now) {
  using Level = Diagnosis::Level;
  if (now.is_stalled) {
    return Diagnosis{Level::kBad, "A thread has stood still for a minute.",
                     "Its clients get no replies. Restart the server."};
  }
  const Level level = diagnose_clients(now, Level::kBad) ? Level::kBad : Level::kWarning;
  if (now.readiness == Readiness::kStopping)
    return Diagnosis{level, "Stopping.", "The server waits for its replicas and for the disk."};
  if (now.readiness == Readiness::kLoading) {
    const uint64_t percent = now.stats.loaded_bytes * 100 / (now.stats.loading_bytes + 1);
    return Diagnosis{level, "Loading: " + std::to_string(percent) + " % done.",
                     "Clients get the error LOADING until all keys are there."};
  }
  const uint64_t threads = now.clients.waiting[static_cast<size_t>(WaitKind::kThread)];
  if (threads == 0) return std::nullopt;
  return Diagnosis{
      Level::kBad,
      count_in_words(threads, "thread has", "threads have") + " stopped serving clients.",
      "A slow command such as KEYS or SAVE is running, or the machine is short of CPU or memory."};
}

// Its in-sync replica set has one id, although the options want more copies.
bool is_master_alone(const ServerStats::Cluster& node) {
  return node.backups_missing > 0 && !node.roster.empty() &&
         node.roster.find(',') == std::string::npos;
}

Diagnosis gravest_diagnosis(const Symptoms& symptoms) {
  if (const auto found = diagnose_process(symptoms)) return *found;
  if (const auto found = diagnose_clients(symptoms, Diagnosis::Level::kBad)) return *found;
  if (is_master_alone(symptoms.stats.cluster)) {
    return {Diagnosis::Level::kBad, "This master acknowledges writes alone.",
            "If it fails, they are lost. Bring a replica back, or set min-backup-count."};
  }
  if (const auto found = diagnose_clients(symptoms, Diagnosis::Level::kWarning)) return *found;
  if (const MaybeCause risk = gravest_risk(symptoms))
    return {Diagnosis::Level::kWarning, risk->finding, risk->advice};
  return {.advice = memory_advice(symptoms)};
}

}  // namespace

std::optional<uint64_t> free_disk_bytes(const Options& options) {
  struct statvfs disk {};
  if (statvfs(options.dir.c_str(), &disk) != 0) return std::nullopt;
  return uint64_t{disk.f_bavail} * disk.f_frsize;
}

// The age of the archive shows beside any finding, so that no other trouble hides it.
Diagnosis diagnose(const Symptoms& symptoms) {
  Diagnosis diagnosis = gravest_diagnosis(symptoms);
  const std::string age = archive_age_in_words(symptoms.stats.archive);
  if (!age.empty()) diagnosis.advice += (diagnosis.advice.empty() ? "" : " ") + age;
  return diagnosis;
}

Diagnosis diagnose_server(Server& server, const ServerStats& stats, const SampleHistory& history,
                          const LoopWatchdog& watch, const ClientWatch& clients,
                          std::string difference_of_node) {
  const auto cluster = server.cluster.shows_slots() ? server.cluster.cluster->view() : nullptr;
  const Options& options = server.options.current();
  std::vector<CurveStats> curves;
  if (may_want_memory(history)) curves = server.curves.stats();
  return diagnose(
      {.stats = stats,
       .history = history,
       .cluster = cluster.get(),
       .readiness = readiness_of(server),
       .is_stalled = watch.stalled_loop().has_value(),
       .lacks_disk = free_disk_bytes(options).value_or(UINT64_MAX) < options.min_free_disk,
       .requires_replicas = options.min_replicas_max_lag > 0,
       .clients = clients.recent(),
       .curves = curves,
       .memory_limit = recent_memory_limit(),
       .anonymous_resident = anonymous_resident_bytes(),
       .difference_of_node = std::move(difference_of_node)});
}

}  // namespace cobnut::http
