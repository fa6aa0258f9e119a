// The text of the option cluster-seeds: words of the form host:port or host:port@bus-port, between
// spaces or commas. An IPv6 address stands in brackets. Pure, any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

constexpr size_t kSeedsMax = 64;
constexpr size_t kFailoverPeersMin = 3, kFailoverPeersMax = 7;
constexpr Bytes kSeedsNeedCluster = "seeds need cluster-enabled yes";

struct Seed {
  std::string host;  // a name, or an address without brackets
  uint16_t port = 0, bus_port = 0;
  bool operator==(const Seed&) const = default;
};

Result<std::vector<Seed>> read_seeds(Bytes text);
std::string check_seeds(std::string& text);           // like those of option_checks.h
std::string check_failover_peers(std::string& text);  // That option has the same syntax.

}  // namespace cobnut
