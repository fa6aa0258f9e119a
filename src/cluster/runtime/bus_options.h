// What the options mean for the bus. Pure, any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/bus_step.h"
#include "config/options.h"
#include "config/seeds.h"

namespace cobnut::cluster {

struct LoginRules {
  bool is_required =
      false;  // It is true in a failover group, and the other fields count only then.
  bool is_protected = false;        // protected-mode
  std::string user, password_hash;  // this member's login
  std::vector<Seed> peers;
};

struct LinkRules {
  uint64_t queued_bytes_max = 0;
  size_t message_bytes_max = 0;
  int64_t keepalive_s = 0;
  std::string source_address;  // outgoing links bind to it; empty: the system chooses
  LoginRules login;
};

int64_t bus_port_of(const Options& options);
// `bus_port` is the one on which the bus has listened since the start.
BusSettings settings_of(const Options& options, int64_t bus_port);
LinkRules link_rules_of(const Options& options);

}  // namespace cobnut::cluster
