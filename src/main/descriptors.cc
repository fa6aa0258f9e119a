#include "main/descriptors.h"

#include <sys/resource.h>

#include <algorithm>

#include "base/format.h"
#include "cluster/runtime/bus_sockets.h"
#include "http/http_port.h"
#include "io/descriptor_budget.h"
#include "sentinel/sentinel_port.h"

namespace cobnut {
namespace {

// The terminal, the listeners, and the loops of replication and of the cluster.
constexpr rlim_t kDescriptorsOfProcess = 32;
// Links to replicas and to the master, of slot migrations and of MIGRATE.
constexpr rlim_t kDescriptorsForPeers = 64;

rlim_t other_connections(const Options& options) {
  return kDescriptorsForPeers + (options.has_bus() ? cluster::BusSockets::kLinksMax : 0) +
         (options.sentinel_port != 0 ? sentinel::SentinelPort::kClientsMax : 0) +
         (options.http_port != 0 ? http::HttpPort::kConnectionsMax : 0);
}

// Returns the soft limit afterwards.
rlim_t raise_descriptor_limit(rlim_t needed) {
  rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < needed) {
    limit.rlim_cur = std::min(needed, limit.rlim_max);  // RLIM_INFINITY is the largest number
    setrlimit(RLIMIT_NOFILE, &limit);
  }
  return descriptor_limit();
}

}  // namespace

int64_t room_for_clients(const Options& options, size_t threads) {
  const rlim_t watches = threads;                                     // io/socket_watch.h
  const rlim_t of_tier = options.tier_dir.empty() ? 0 : 1 + threads;  // its file, and eventfds
  const rlim_t own = of_tier + kDescriptorsOfProcess + kDescriptorsForFiles +
                     descriptors_per_loop() * threads + watches;
  const auto wanted = static_cast<rlim_t>(options.maxclients);
  const rlim_t per_client = options.master_port != 0 ? 2 : 1;  // A forwarded client needs two.
  const rlim_t others = other_connections(options);
  const rlim_t limit = raise_descriptor_limit(own + others + per_client * wanted);
  const rlim_t room = limit - std::min(limit, own);
  return static_cast<int64_t>(std::min(wanted, (room - std::min(others, room / 4)) / per_client));
}

Error too_few_descriptors(size_t threads) {
  return Error{
      formatted("the limit of open files is too low for {} threads: raise it with ulimit -n, or "
                "set fewer threads",
                threads)};
}

}  // namespace cobnut
