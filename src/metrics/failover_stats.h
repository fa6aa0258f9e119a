// What INFO, /metrics and the console tell of a failover group. failover_metrics.cc explains each
// metric. Nothing here is secret.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cobnut {

enum class PeerRole : uint8_t { kNone, kMaster, kReplica, kVoter };
constexpr std::array<std::string_view, 4> kPeerRoleNames = {"none", "master", "replica", "voter"};

// The server at one entry of failover-peers.
struct PeerStats {
  std::string address;  // host:port, with brackets around an IPv6 address
  std::string host, id;
  uint16_t port = 0;
  PeerRole role = PeerRole::kNone;
  bool is_myself = false, is_member = false, is_reachable = false, is_in_sync = false;
  std::optional<uint64_t> lag_bytes;     // It is known for a replica, while there is a master.
  std::vector<std::string> differences;  // the settings in which it differs from this server
  std::string refusal;                   // why it refuses this server's login, or empty

  std::string_view role_name() const { return kPeerRoleNames[static_cast<size_t>(role)]; }
};

struct FailoverStats {
  std::string state;
  std::string master;  // its address, or empty
  std::string waits_for, risk;
  uint64_t epoch = 0, members = 0, majority = 0;
  bool can_lose_one = false, is_ready = false;
  std::vector<PeerStats> peers;
};

}  // namespace cobnut
