// The options that sentinel-port uses. Its thread has a copy of them, which CONFIG SET replaces.
#pragma once

#include <cstdint>
#include <string>

#include "acl/user.h"
#include "config/options.h"
#include "server_state/front_transports.h"

namespace cobnut::sentinel {

struct Settings {
  static Settings of(const Options& options) {
    return {.master_name = options.sentinel_master_name,
            .user = acl::User::initial(options.sentinel_requirepass),
            .node_timeout_ms = options.cluster_node_timeout,
            .handover_timeout_ms = options.cluster_manual_failover_timeout,
            .port = options.sentinel_port,
            .keepalive_seconds = options.tcp_keepalive,
            .maxclients = options.maxclients,
            .is_protected = options.protected_mode,
            .transports = FrontTransports::of(options)};
  }

  std::string master_name;
  acl::User user;  // the port's own user: `default`, with the password sentinel-requirepass
  int64_t node_timeout_ms = 0, handover_timeout_ms = 0;

  int64_t port = 0, keepalive_seconds = 0, maxclients = 0;
  bool is_protected = true;
  FrontTransports transports;
};

}  // namespace cobnut::sentinel
