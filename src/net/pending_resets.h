// Ends the connections of forwarded clients with a reset. After an ordinary close, the forwarder's
// source port would stay in TIME_WAIT for a minute. Linux has 28,232 such ports, which last for
// only 470 new connections a second.
//
// A reset discards the bytes that the peer has not acknowledged, so a socket waits here for that.
// The forwarder can still read what came before the reset. Owner: one loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "io/connected_socket.h"

namespace cobnut {

class PendingResets {
 public:
  // Beyond either limit, a socket gets an ordinary close, which delivers its bytes too.
  static constexpr size_t kSocketsMax = 1024;
  static constexpr int64_t kWaitMostMs = 1000;

  PendingResets() = default;
  ~PendingResets();
  PendingResets(const PendingResets&) = delete;
  PendingResets& operator=(const PendingResets&) = delete;

  void add(const ConnectedSocket& socket, int64_t now_ms);  // It takes the socket.
  void tick(int64_t now_ms);
  bool empty() const { return sockets_.empty(); }

 private:
  struct Socket {
    int fd;
    int64_t until_ms;  // monotonic
  };

  std::vector<Socket> sockets_;
};

}  // namespace cobnut
