// What a member's replica-announce-ip, replica-announce-port and replica-announced tell the clients
// of sentinel-port. The members themselves keep using the entries of failover-peers.
#pragma once

#include <cstdint>
#include <string>

namespace cobnut {

struct AnnouncedAddress {
  std::string host;                 // empty: that of its entry
  uint16_t port = 0, tls_port = 0;  // 0: its real one
  bool is_hidden = false;           // Clients do not learn of it while it is a replica.

  bool operator==(const AnnouncedAddress&) const = default;
};

}  // namespace cobnut
