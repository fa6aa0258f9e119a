// Memory limits for the clients' buffers. Keys are never evicted to make room for these buffers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>

#include "clients/session.h"
#include "config/options.h"

namespace cobnut {

struct Server;

// Returns the client-output-buffer-limit of the session's current class, pubsub or normal.
inline const OutputLimit& output_limit_of(const Session& session, const Options& options) {
  return session.subscribed() ? options.output_limit_pubsub : options.output_limit_normal;
}

// Returns the value for Output::set_limit(), which is the hard limit plus the size of one socket
// write. The connection enforces the hard limit only after a write (net/connection.h).
inline size_t hard_output_bytes(const OutputLimit& limit) {
  constexpr size_t kOneWrite = 1 << 20;
  return limit.hard > 0 ? static_cast<size_t>(limit.hard) + kOneWrite : Output::kNoLimit;
}

// Returns hard_output_bytes() for the session's current client class.
inline size_t output_bytes_max(const Session& session, const Options& options) {
  return hard_output_bytes(output_limit_of(session, options));
}

// Returns the size limit for a reply that is built in a separate Output and appended to the
// session's output later.
inline size_t reply_bytes_max(const Session& session, const Options& options) {
  const size_t most = output_bytes_max(session, options);
  return most - std::min(most, session.output.bytes());
}

// Returns maxmemory-clients in bytes, or 0 for no limit. A share of maxmemory is no limit while
// there is none. If the option is not written, this returns 0, and StalledClients enforces it.
uint64_t client_memory_limit(const Options& options);

// Enforces maxmemory-clients by disconnecting the clients that use the most memory until the total
// is within the limit. It also disconnects those that use much if the process is about to run out
// of memory. Any loop may call it. It runs about ten times a second.
void limit_client_memory(Server& server);

// Enforces a maxmemory-clients that is only implied. Nobody has asked for that limit, so it must
// not break an application that works. It counts only the replies of clients that have stopped
// reading, leaves out the largest of them, and has a floor. One loop.
class StalledClients {
 public:
  void tick(Server& server, int64_t now_ms);

 private:
  int64_t next_look_ms_ = 0;
  std::map<uint64_t, uint64_t> sent_bytes_;  // by client, if it was owed much at the last look
};

}  // namespace cobnut
