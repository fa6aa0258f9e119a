#include "main/services.h"

#include "base/log.h"
#include "config/config_command.h"
#include "config/failover_options.h"
#include "config/option_checks.h"
#include "config/secret_file.h"
#include "config/seeds.h"
#include "main/descriptors.h"

namespace cobnut {
namespace {

constexpr Bytes kCannotBindText = "Failed to bind to specified addresses.";

// The error is the reply to CONFIG SET.
Status move_client_ports(const Options& before, const Options& after, Acceptor& acceptor) {
  const bool port_moves = after.port != before.port || after.tls_port != before.tls_port;
  if (!port_moves && after.bind == before.bind) return Ok{};
  const Status moved = acceptor.move(after);
  if (moved.ok()) return Ok{};
  log::warning("server", "CONFIG SET: {}; listening as before", moved.error());
  const Bytes port = after.port != before.port ? "port" : "tls-port";
  return port_moves ? config_set_failed(port, "Unable to listen on this port. Check server logs.")
                    : config_set_failed("bind", kCannotBindText);
}

Status move_other_ports(const Options& options, Services& services) {
  if (services.master_port) RETURN_IF_ERROR(services.master_port->follow_bind(options));
  RETURN_IF_ERROR(services.sentinel.follow_bind(options));
  return services.bus != nullptr ? services.bus->follow_bind(options) : Ok{};
}

// All ports move, or none. The error is the reply to CONFIG SET.
Status move_all_ports(const Options& before, const Options& after, Acceptor& acceptor,
                      Services& services) {
  if (after.bind == before.bind) return move_client_ports(before, after, acceptor);
  Status moved = move_other_ports(after, services);
  if (moved.ok()) {
    moved = move_client_ports(before, after, acceptor);
  } else {
    log::warning("server", "CONFIG SET: {}; listening as before", moved.error());
    moved = config_set_failed("bind", kCannotBindText);
  }
  if (moved.ok()) return Ok{};
  if (const Status back = move_other_ports(before, services); !back.ok())
    log::warning("server", "a port cannot return to its old address: {}", back.error());
  return moved;
}

}  // namespace

Status apply_options(const Options& before, const Options& after, Acceptor& acceptor,
                     Services& services, size_t threads) {
  AppendOnlyLog& aof = services.keeper;
  if (const auto problems = failover_problems(before, after); !problems.empty())
    return config_set_failed(problems[0].option, problems[0].why);
  if (const Bytes name = backups_without_cluster(after); !name.empty())
    return config_set_failed(name, kBackupsNeedCluster);
  if (!after.cluster_seeds.empty() && !after.cluster_enabled)
    return config_set_failed("cluster-seeds", kSeedsNeedCluster);
  RETURN_IF_ERROR(check_new_secret_options(before, after));
  if (after.maxclients > before.maxclients) {
    const int64_t room = room_for_clients(after, threads);
    if (room < after.maxclients) {
      return config_set_failed("maxclients",
                               "The operating system is not able to handle the specified number of "
                               "clients, try with " +
                                   std::to_string(room));
    }
  }
  if (const Status loaded = services.tls.follow(after); !loaded.ok())
    return Error{"ERR CONFIG SET failed - Unable to update TLS configuration: " + loaded.error()};
  if (Status followed = aof.follow(before, after); !followed.ok()) {
    services.tls.undo();
    return followed;
  }
  if (Status moved = move_all_ports(before, after, acceptor, services); !moved.ok()) {
    static_cast<void>(aof.follow(after, before));
    services.tls.undo();
    return moved;
  }
  services.replicator.follow_options(after);
  if (services.master_port) services.master_port->follow_options(after);
  services.sentinel.follow_options(after);
  if (services.bus != nullptr) services.bus->follow_options(after);
  return Ok{};
}

}  // namespace cobnut
