#include "store/tenure.h"

#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <sstream>
#include <utility>

#include "base/clock.h"
#include "base/files.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/sha1.h"
#include "config/config_file.h"
#include "server_state/stores.h"

namespace cobnut::store {
namespace {

constexpr char kFileName[] = "/stores.conf";
constexpr int64_t kExpectedMs = 60'000;
constexpr int64_t kSaveAgainMs = 1000;

// Returns the server id that is saved in stores.conf: a hash of the host name, ports and directory.
// The id survives a restart, but changes if the data directory is copied or moved elsewhere.
std::string owner_of(const Options& options, const std::string& directory) {
  utsname machine{};
  uname(&machine);
  const Sha1 sum = sha1(std::string(machine.nodename) + " " + to_text(options.port) + " " +
                        to_text(options.tls_port) + " " + directory);
  uint64_t number = 0;
  memcpy(&number, sum.data(), sizeof number);
  return std::to_string(number);
}

}  // namespace

Tenure::Tenure(Server& server, const Options& options)
    : server_(server),
      directory_(current_directory()),
      owner_(owner_of(options, directory_)),
      had_replicas_ms_(monotonic_clock_ms()) {
  const std::string path = directory_ + kFileName;
  if (access(path.c_str(), F_OK) != 0) return;
  Result<std::string> text = read_small_file(path);
  saved_ = text.ok() ? *text : "";
  std::map<std::string, std::string> fields;
  std::istringstream lines(saved_);
  for (std::string name, value; lines >> name >> value;) fields[name] = value;
  const std::optional<uint64_t> replicas = parse_uint(fields["replicas"]);
  const bool is_readable = fields["format"] == "1" && replicas;
  if (!is_readable)
    log::warning("store", "{} cannot be read, so the outbox writes in the AOF are dead-lettered",
                 path);
  has_moved_ = fields["owner"] != owner_;
  was_current_ = is_readable && fields["current"] == "yes";
  replicas_ = replicas.value_or(0);
  if (const std::optional<uint64_t> lineage = parse_uint(fields["lineage"]))
    server_.stores.lineage.store(*lineage);
}

size_t Tenure::expected_replicas() const {
  const MutexLock lock(mutex_);
  return replicas_;
}

// Counts distinct addresses, because a replica that reconnects may be listed twice for a while.
size_t Tenure::replicas_heard_since(int64_t since_ms) const {
  const Replication* const replication = server_.replication.replication;
  if (replication == nullptr || server_.cluster.has_bus()) return 0;
  const int64_t now_ms = monotonic_clock_ms();
  std::set<std::pair<std::string, int>> heard;
  for (const ReplicaStats& replica : replication->stats().replicas) {
    if (replica.port != 0 && (!replica.has_keys() || now_ms - replica.silent_ms >= since_ms))
      heard.emplace(replica.address, replica.port);
  }
  return heard.size();
}

// Returns true if a restart may send the AOF's pending writes to the stores, because no other
// server can have written newer rows. It is also true for a replica in a cluster or failover group.
// That node restarts as a replica, and its pending writes are checked when it is promoted.
bool Tenure::is_current() const {
  const Stores& stores = server_.stores;
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  if (!server_.aof.on.load()) return false;
  if (server_.replication.is_replica.load()) return server_.cluster.has_bus();
  const bool is_trusted = role_epoch == stores.first_role_epoch
                              ? was_current_
                              : stores.promotion_in(role_epoch).succession != Succession::kSome;
  for (const StorePointer& store : stores.all()) {
    const auto last = taken_over_.find(store->name);
    const bool has_led = last != taken_over_.end() && last->second == role_epoch;
    if (store->writes() && (store->stats().is_fenced || !(is_trusted || has_led))) return false;
  }
  return true;
}

void Tenure::follow() {
  const std::vector<StorePointer> stores = server_.stores.all();
  const auto needs_file = [](const StorePointer& store) {
    return store->writes() || store->mirror != nullptr;
  };
  if (std::ranges::none_of(stores, needs_file)) return;
  const bool is_replica = server_.replication.is_replica.load();
  const bool works = std::ranges::all_of(
      stores, [](const StorePointer& store) { return !store->writes() || store->stats().is_up; });
  const size_t linked = replicas_heard_since(INT64_MIN);
  const int64_t now_ms = monotonic_clock_ms();
  const MutexLock lock(mutex_);
  if (linked >= replicas_ || is_replica || now_ms - had_replicas_ms_ > kExpectedMs)
    replicas_ = linked;
  if (linked == replicas_ || !works) had_replicas_ms_ = now_ms;
  save();
}

void Tenure::expect_replica() {
  if (server_.cluster.has_bus() || std::ranges::none_of(server_.stores.all(), &Store::writes))
    return;
  const MutexLock lock(mutex_);
  replicas_ = std::max<size_t>(replicas_, 1);
  had_replicas_ms_ = monotonic_clock_ms();
  save();
}

void Tenure::note_takeover(const Store& store, uint64_t role_epoch) {
  const MutexLock lock(mutex_);
  taken_over_[store.name] = role_epoch;
  save();
}

void Tenure::save() {
  const std::string text = "format 1\nowner " + owner_ + "\ncurrent " +
                           (is_current() ? "yes" : "no") + "\nreplicas " +
                           std::to_string(replicas_) + "\nlineage " +
                           std::to_string(server_.stores.lineage.load()) + "\n";
  const int64_t now_ms = monotonic_clock_ms();
  if (text == saved_ || (failed_ms_ != 0 && now_ms - failed_ms_ < kSaveAgainMs)) return;
  if (saved_.empty() && access((directory_ + "/log").c_str(), F_OK) != 0) return;
  const std::string path = directory_ + kFileName;
  const int error = replace_file_durably(path, text);
  if (error == 0) saved_ = text;
  if (error != 0 && failed_ms_ == 0) {
    log::warning("store", "cannot write {}: {}. Until that works, a restart may send old writes",
                 path, strerror(error));
  }
  failed_ms_ = error == 0 ? 0 : now_ms;
}

}  // namespace cobnut::store
