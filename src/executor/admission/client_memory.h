// The limits of the clients' buffers. Keys are never evicted for them.
#pragma once

#include <algorithm>
#include <cstddef>

#include "clients/session.h"
#include "config/options.h"

namespace cobnut {

struct Server;

// The class of client-output-buffer-limit that the session is in now.
inline const OutputLimit& output_limit_of(const Session& session, const Options& options) {
  return session.subscribed() ? options.output_limit_pubsub : options.output_limit_normal;
}

// For Output::set_limit(). The connection checks what is left after a write (net/connection.h), so
// until then an output may have one write more than the hard limit.
inline size_t hard_output_bytes(const OutputLimit& limit) {
  constexpr size_t kOneWrite = 1 << 20;
  return limit.hard > 0 ? static_cast<size_t>(limit.hard) + kOneWrite : Output::kNoLimit;
}

// The same for the session's own output.
inline size_t output_bytes_max(const Session& session, const Options& options) {
  return hard_output_bytes(output_limit_of(session, options));
}

// The same for a reply that is written apart, and that the session's output takes over later.
inline size_t reply_bytes_max(const Session& session, const Options& options) {
  const size_t most = output_bytes_max(session, options);
  return most - std::min(most, session.output.bytes());
}

// maxmemory-clients: if the buffers of all clients take more, those that use most are disconnected.
// Any loop, about ten times a second.
void limit_client_memory(Server& server);

}  // namespace cobnut
