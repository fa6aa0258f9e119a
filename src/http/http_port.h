// The HTTP port: its sockets, its connections and its one thread. libmicrohttpd reads the requests,
// and router.h answers them. Without http-port there is no thread and no history.
//
// start() and stop() belong to the main thread.
#pragma once

#include <cstdint>
#include <memory>

#include "base/thread.h"
#include "server_state/server.h"

namespace cobnut::http {

class HttpPort {
 public:
  // One more connection closes the one that has waited longest, so that a probe always gets in.
  static constexpr size_t kConnectionsMax = 32;

  explicit HttpPort(Server& server);
  ~HttpPort();
  HttpPort(const HttpPort&) = delete;
  HttpPort& operator=(const HttpPort&) = delete;

  // If the port cannot be opened, the log says why, and the server goes on without it. REQUIRES:
  // the loops run until stop() has returned.
  void start(const Options& options);
  void stop();

 private:
  class Daemon;

  Status open(const Options& options);

  Server& server_;
  std::unique_ptr<Daemon> daemon_;  // nullptr: there is no port
  Thread thread_;
};

}  // namespace cobnut::http
