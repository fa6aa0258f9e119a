// Derives the settings of the bus from the server's options. Any thread may call these functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/bus_step.h"
#include "config/options.h"
#include "config/seeds.h"

namespace cobnut::cluster {

struct LoginRules {
  // Only a failover group requires a login. The other fields are used only if this is true.
  bool is_required = false;
  bool is_protected = false;        // the option protected-mode
  std::string user, password_hash;  // the credentials with which this member logs in
  std::vector<Seed> peers;
};

struct LinkRules {
  uint64_t queued_bytes_max = 0;
  size_t message_bytes_max = 0;
  int64_t keepalive_s = 0;
  std::string source_address;  // the address that outgoing links bind to, or empty for any
  LoginRules login;
};

int64_t bus_port_of(const Options& options);
// `bus_port` is the one on which the bus has listened since the start.
BusSettings settings_of(const Options& options, int64_t bus_port);
LinkRules link_rules_of(const Options& options);

}  // namespace cobnut::cluster
