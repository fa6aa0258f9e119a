#include "http/diagnosis/diagnosis.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "base/format.h"
#include "http/diagnosis/causes.h"
#include "http/diagnosis/group_causes.h"
#include "memory/process_memory.h"
#include "metrics/request_report.h"
#include "metrics/wait_texts.h"
#include "server_state/cluster.h"
#include "server_state/memory_curves.h"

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
  if (now.clients.waiting[static_cast<size_t>(WaitKind::kExecution)] == 0) return std::nullopt;
  return Cause{"A script or function holds their lock stripes.",
               "SCRIPT KILL or FUNCTION KILL ends it, unless it has written."};
}

constexpr Harm<WaitKind> wait_harm(WaitKind kind,
                                   MaybeCause (*find_cause)(const Symptoms&) = nullptr) {
  return {kind, wait_text(kind).what, wait_text(kind).advice, find_cause};
}

constexpr Harm<WaitKind> kWaitHarms[] = {
    wait_harm(WaitKind::kStripe, cause_in_scripts),
    {WaitKind::kExecution, "a script to end", kSlowScriptAdvice, nullptr,
     Diagnosis::Level::kWarning},
    wait_harm(WaitKind::kPause, cause_in_pause),
    wait_harm(WaitKind::kFailover, cause_in_group),
    wait_harm(WaitKind::kLease, cause_in_cluster),
    wait_harm(WaitKind::kDisk, cause_in_disk),
    wait_harm(WaitKind::kReplicas, cause_in_nodes),
    wait_harm(WaitKind::kMemory, cause_in_tier),
    wait_harm(WaitKind::kIndex),
    wait_harm(WaitKind::kMigration, cause_in_nodes),
    wait_harm(WaitKind::kSubscribers),
    wait_harm(WaitKind::kStore, cause_in_stores),
    wait_harm(WaitKind::kTier, cause_in_tier),
};
static_assert(std::size(kWaitHarms) == kWaitKinds - 1, "all but kThread");

// The harms of this level that have a count, each with that count. The commonest comes first.
template <typename Kind, size_t kRows>
auto counted_harms(const Harm<Kind> (&harms)[kRows], std::span<const uint64_t> counts,
                   Diagnosis::Level level) {
  using Counted = std::pair<const Harm<Kind>*, uint64_t>;
  std::vector<Counted> found;
  for (const Harm<Kind>& harm : harms) {
    const uint64_t count = counts[static_cast<size_t>(harm.kind)];
    if (harm.level == level && count > 0) found.emplace_back(&harm, count);
  }
  std::ranges::stable_sort(found, std::greater(), &Counted::second);
  return found;
}

template <typename Kind>
Diagnosis explain_harm(const Harm<Kind>& harm, std::string finding, const Symptoms& now) {
  const MaybeCause cause = harm.find_cause != nullptr ? harm.find_cause(now) : MaybeCause();
  return {harm.level, std::move(finding),
          cause ? cause->finding + " " + cause->advice : harm.advice};
}

std::vector<Diagnosis> diagnose_clients(const Symptoms& now, Diagnosis::Level level) {
  std::vector<Diagnosis> found;
  for (const auto& [harm, count] : counted_harms(kErrorHarms, now.clients.errors, level)) {
    const std::string errors = count_in_words(count, "error", "errors") + " in the last " +
                               fixed_point_text(now.clients.seconds, 0) + " seconds.";
    found.push_back(explain_harm(*harm, std::string(harm->what) + ": " + errors, now));
  }
  for (const auto& [harm, count] : counted_harms(kWaitHarms, now.clients.waiting, level)) {
    const std::string requests = count_in_words(count, "request is", "requests are");
    found.push_back(explain_harm(*harm, requests + " waiting for " + harm->what + ".", now));
  }
  return found;
}

// Returns nothing if no request of the last seconds took kSlowRequestMs or longer.
std::optional<Diagnosis> diagnose_slow_requests(const Symptoms& now) {
  const std::deque<Sample>& samples = now.history.seconds();
  const size_t recent = std::min(samples.size(), ClientWatch::kRecentLooks);
  double seconds = 0, requests = 0;
  TimeParts us;
  for (size_t i = samples.size() - recent; i < samples.size(); i++) {
    const Sample& sample = samples[i];
    seconds += sample.seconds;
    requests += sample.value("cobnut_requests_slow") * sample.seconds;
    for (const auto& [kind, rate] : sample.slow_parts)
      us.values[kind] += static_cast<uint64_t>(double{rate} * sample.seconds);
  }
  const auto count = static_cast<uint64_t>(std::llround(requests));
  if (count == 0 || us.total() == 0) return std::nullopt;
  const double mean_ms = static_cast<double>(us.total()) / 1000 / requests;
  const WaitKind kind = us.largest();
  const std::string finding = count_in_words(count, "request", "requests") + " in the last " +
                              fixed_point_text(seconds, 0) + " seconds took about " +
                              duration_in_words(mean_ms) + ", mostly " + activity_in_words(kind) +
                              ".";
  const auto* const row = std::ranges::find(kWaitHarms, kind, &Harm<WaitKind>::kind);
  Harm<WaitKind> harm = wait_harm(kind, row != std::end(kWaitHarms) ? row->find_cause : nullptr);
  harm.level = Diagnosis::Level::kWarning;
  return explain_harm(harm, finding, now);
}

std::optional<Diagnosis> diagnose_process(const Symptoms& now) {
  using Level = Diagnosis::Level;
  if (now.is_stalled) {
    return Diagnosis{Level::kBad, "A thread has stood still for a minute.",
                     "Its clients get no replies. Restart the server."};
  }
  const Level level = diagnose_clients(now, Level::kBad).empty() ? Level::kWarning : Level::kBad;
  if (now.readiness == Readiness::kStopping)
    return Diagnosis{level, "Stopping.", "The server waits for its replicas and for the disk."};
  if (now.readiness == Readiness::kLoading) {
    const uint64_t percent = now.stats.loaded_bytes * 100 / (now.stats.loading_bytes + 1);
    return Diagnosis{level, formatted("Loading: {} % done.", percent),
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

// The gravest comes first. A cause that explains an earlier finding is not listed again.
std::vector<Diagnosis> all_findings(const Symptoms& symptoms) {
  using Level = Diagnosis::Level;
  std::vector<Diagnosis> all;
  const auto add = [&all](Diagnosis next) {
    const auto tells_it = [&](const Diagnosis& earlier) {
      return earlier.finding == next.finding || earlier.advice.starts_with(next.finding);
    };
    if (std::ranges::none_of(all, tells_it)) all.push_back(std::move(next));
  };
  if (const auto found = diagnose_process(symptoms)) add(*found);
  std::ranges::for_each(diagnose_clients(symptoms, Level::kBad), add);
  if (is_master_alone(symptoms.stats.cluster)) {
    add({Level::kBad, "This master acknowledges writes alone.",
         "If it fails, they are lost. Bring a replica back, or set min-backup-count."});
  }
  std::ranges::for_each(diagnose_clients(symptoms, Level::kWarning), add);
  if (const auto found = diagnose_slow_requests(symptoms)) add(*found);
  for (const Cause& risk : all_risks(symptoms)) add({Level::kWarning, risk.finding, risk.advice});
  return all;
}

}  // namespace

std::optional<uint64_t> free_disk_bytes(const Options& options) {
  struct statvfs disk {};
  if (statvfs(options.dir.c_str(), &disk) != 0) return std::nullopt;
  return uint64_t{disk.f_bavail} * disk.f_frsize;
}

// The age of the archive shows beside any finding, so that no other trouble hides it.
Diagnosis diagnose(const Symptoms& symptoms) {
  const std::vector<Diagnosis> all = all_findings(symptoms);
  Diagnosis diagnosis = all.empty() ? Diagnosis{.advice = memory_advice(symptoms)} : all.front();
  if (!all.empty()) diagnosis.others.assign(all.begin() + 1, all.end());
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
       .lacks_disk = server.write_guards.has(WriteGuard::kLog) ||
                     free_disk_bytes(options).value_or(UINT64_MAX) < options.min_free_disk,
       .requires_replicas = options.min_replicas_max_lag > 0,
       .clients = clients.recent(),
       .curves = curves,
       .memory_limit = recent_memory_limit(),
       .anonymous_resident = anonymous_resident_bytes(),
       .difference_of_node = std::move(difference_of_node)});
}

}  // namespace cobnut::http
