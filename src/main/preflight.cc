#include "main/preflight.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/archive_commands.h"
#include "cluster/nodes_text.h"
#include "cluster/runtime/bus_options.h"
#include "cluster/runtime/nodes_file.h"
#include "config/config_command.h"
#include "config/config_file.h"
#include "config/loop_count.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/secret_file.h"
#include "io/sockets.h"
#include "main/data_directory.h"
#include "main/descriptors.h"
#include "net/tls_reloader.h"
#include "persist/aof/files/log_backup.h"
#include "settings/ledger.h"
#include "tier/disk.h"

namespace cobnut {
namespace {

// An errno, or 0 if files can be created in the directory.
int error_of_creating_in(const std::filesystem::path& directory) {
  return access((directory / ".").c_str(), W_OK | X_OK) == 0 ? 0 : errno;
}

int error_of_creating(const std::string& path) {
  return error_of_creating_in(std::filesystem::path(path).parent_path());
}

Status try_logfile(const Options& options) {
  const std::string& path = options.logfile;
  if (path.empty()) return Ok{};
  struct stat about {};
  int error = 0;
  if (stat(path.c_str(), &about) != 0)
    error = errno == ENOENT ? error_of_creating(path) : errno;
  else if (S_ISDIR(about.st_mode))
    error = EISDIR;
  else if (access(path.c_str(), W_OK) != 0)
    error = errno;
  if (error == 0) return Ok{};
  return Error{"logfile: cannot open the log file '" + path + "': " + strerror(error)};
}

Status try_descriptors(const Options& options) {
  const size_t threads = loop_count(options.threads, available_cpus(), options.maxmemory);
  return room_for_clients(options, threads) > 0 ? Status(Ok{}) : too_few_descriptors(threads);
}

Status try_ports(const Options& options) {
  if (options.port != 0 && options.port == options.tls_port)
    return Error{"port and tls-port are the same: for TLS alone, set port 0"};
  if (!options.has_bus()) return Ok{};
  const int64_t bus = cluster::bus_port_of(options);
  if (bus != options.port && bus != options.tls_port) return Ok{};
  return Error{formatted(
      "the cluster bus and the clients both have port {}: set another cluster-port", bus)};
}

// Whether one port cannot be taken on both addresses.
bool addresses_overlap(Bytes one, Bytes other) {
  const auto is_ip6 = [](Bytes address) { return address.find(':') != Bytes::npos; };
  const auto is_every = [](Bytes address) {
    return address == "*" || address == "0.0.0.0" || address == "::*" || address == "::";
  };
  return one == other || (is_ip6(one) == is_ip6(other) && (is_every(one) || is_every(other)));
}

std::string without_port(std::string error) {
  constexpr Bytes kPort = " port 0";
  const size_t at = error.find(kPort);
  return at == std::string::npos ? error : error.erase(at, kPort.size());
}

Status try_bind(const Options& options) {
  if (options.port == 0 && options.tls_port == 0) return Ok{};
  std::vector<std::string> found;
  for (const std::string& address : options.bind) {
    Result<std::optional<int>> fd = listen_tcp(address, 0, 1);  // the kernel picks a free port
    if (!fd.ok()) return Error{"bind: " + without_port(fd.error())};
    if (!*fd) continue;
    close(**fd);
    const std::string host = address.substr(address.starts_with('-') ? 1 : 0);
    const auto twin =
        std::ranges::find_if(found, [&](Bytes other) { return addresses_overlap(host, other); });
    if (twin != found.end())
      return Error{"bind: " + *twin + " and " + host + " overlap: keep one of them"};
    found.push_back(host);
  }
  if (!found.empty() || (!options.unixsocket.empty() && !options.has_bus())) return Ok{};
  return Error{"bind: none of its addresses exists, so there is nothing to listen on"};
}

Status try_unixsocket(const Options& options) {
  const std::string& path = options.unixsocket;
  if (path.empty()) return Ok{};
  const std::string what = "cannot listen on the unix socket " + path + ": ";
  if (const int error = error_of_creating(path); error != 0) return Error{what + strerror(error)};
  struct stat about {};
  if (stat(path.c_str(), &about) == 0 && !S_ISSOCK(about.st_mode))
    return Error{what + "the file exists and is not a socket"};
  if (!options.unixsocketgroup.empty() && getgrnam(options.unixsocketgroup.c_str()) == nullptr)
    return Error{what + "there is no group " + options.unixsocketgroup};
  return Ok{};
}

Status try_tls(const Options& options) {
  CurrentTls unused;
  return TlsReloader(unused).follow(options);
}

Status try_nodes_file(const Options& options) {
  const std::string& path = options.cluster_config_file;
  if (!options.has_bus()) return cluster::check_start_outside_cluster(path);
  if (const int error = error_of_creating(path); error != 0)
    return Error{"cluster-config-file: cannot write " + path + ": " + strerror(error)};
  if (access(path.c_str(), F_OK) != 0) return Ok{};
  Result<std::string> text = read_small_file(path);
  RETURN_IF_ERROR(text);
  if (text->empty()) return Ok{};
  const auto view = cluster::read_nodes_conf(*text);
  if (view.ok()) return Ok{};
  return Error{path + ": " + view.error() + ". Fix the file, or remove it to start a new node"};
}

// inspect_data_directory() has checked an AOF that is implied.
Status try_log_directory(const Options& options) {
  if (!options.appendonly || !options.is_written("appendonly")) return Ok{};
  const std::string directory = options.dir + (access("log", F_OK) == 0 ? "/log" : "");
  const int error = error_of_creating_in(directory);
  if (error == 0) return Ok{};
  return Error{"appendonly: cannot write to " + directory + ": " + strerror(error)};
}

// A save writes a temporary file in dir, and renames it.
Status try_dump_directory(const Options& options) {
  if (!saves_dump(options) && options.warm_restart == Options().warm_restart) return Ok{};
  const int error = error_of_creating_in(options.dir);
  if (error == 0) return Ok{};
  const std::string option = saves_dump(options) ? "save" : "warm-restart";
  return Error{option + ": cannot write to " + options.dir + ": " + strerror(error)};
}

// The free space is not checked, since a server that runs has reserved its own file there.
Status try_tier_directory(const Options& options) {
  constexpr uint64_t kTrialBytes = 1 << 20;
  if (options.tier_dir.empty()) return Ok{};
  const std::string about = "tier-dir " + options.tier_dir + ": ";
  auto disk = tier::open_direct_file(options.tier_dir, kTrialBytes);
  if (!disk.ok()) return Error{about + disk.error()};
  const auto queue = (*disk)->open_queue(false);
  return queue.ok() ? Status(Ok{}) : Error{about + queue.error()};
}

Status try_unfinished_restore(const Options& options) { return aof::check_no_restore(options.dir); }

bool belongs_to_other_user(const std::string& path) {
  struct stat about {};
  return stat(path.c_str(), &about) == 0 && about.st_uid != 0 && about.st_uid != geteuid();
}

}  // namespace

PreflightReport run_preflight_checks(Options options) {
  if (options.dir.empty()) options.dir = ".";
  const bool is_other_user = belongs_to_other_user(options.dir);
  PreflightReport found;
  found.in_directory = options.found;
  const auto add = [&](const std::string& obstacle) {
    const bool lacks_rights = obstacle.find(strerror(EACCES)) != std::string::npos;
    (is_other_user && lacks_rights ? found.of_this_user : found.certain)
        .push_back(printable(obstacle));
  };
  if (const Status entered = enter_directory(options); !entered.ok()) {
    add("dir " + options.dir + ": " + entered.error());
    return found;
  }
  if (const Status inspected = inspect_data_directory(options); !inspected.ok())
    add(inspected.error());
  found.in_directory = options.found;
  log::set_level(log::Level::kWarning);  // such as that a certificate has expired
  for (const auto step :
       {try_logfile, try_descriptors, try_ports, try_bind, try_unixsocket, try_tls,
        check_secret_options, try_nodes_file, try_log_directory, try_dump_directory,
        try_tier_directory, try_unfinished_restore, try_archive, check_kept_settings}) {
    if (const Status tried = step(options); !tried.ok()) add(tried.error());
  }
  if (const auto warning = tier::file_system_warning(options.tier_dir))
    found.warnings.push_back(*warning);
  if (!found.certain.empty()) return found;
  if (const auto warning = archive_owner_warning(options)) found.warnings.push_back(*warning);
  return found;
}

}  // namespace cobnut
