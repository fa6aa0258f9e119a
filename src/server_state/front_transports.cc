#include "server_state/front_transports.h"

#include <sys/socket.h>

#include "config/options.h"

namespace cobnut {

// A deployment with tls-replication may rely on these ports to refuse plain clients.
FrontTransports FrontTransports::of(const Options& options) {
  const bool prefers_tls = options.tls_replication || options.port == 0;
  return {.plain = !prefers_tls || options.failover_plain_clients,
          .tls = prefers_tls || options.tls_port != 0};
}

bool FrontTransports::needs_tls(int fd) const {
  constexpr char kHandshakeRecord = 22;  // RFC 8446, section 5.1. No request begins with it.
  if (!takes_both()) return tls;
  char first = 0;
  return recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && first == kHandshakeRecord;
}

}  // namespace cobnut
