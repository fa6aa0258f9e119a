// sentinel-port: its listeners, its connections and its one thread. The thread takes no shard, so
// it answers while the member loads its data or runs a script. README.md has the rules.
//
// Without sentinel-port there is no thread. open() and stop() belong to the main thread.
#pragma once

#include <cstddef>
#include <memory>

#include "base/result.h"
#include "base/thread.h"
#include "config/options.h"

namespace cobnut {
struct Server;
}

namespace cobnut::sentinel {

class SentinelPort {
 public:
  // The clients of this port are counted apart from the server's. A lower maxclients applies too.
  static constexpr size_t kClientsMax = 4096;

  explicit SentinelPort(Server& server);
  ~SentinelPort();
  SentinelPort(const SentinelPort&) = delete;
  SentinelPort& operator=(const SentinelPort&) = delete;

  // Listens, and starts the thread. REQUIRES: the bus is open. Its thread has not started, and ends
  // before this object does.
  Status open(const Options& options);
  // Subscribers get the last events, and then all connections close. REQUIRES: the bus still runs.
  void stop();

  // CONFIG SET calls these two in this order, on any thread. Only the second wakes the loop.
  Status follow_bind(const Options& options);
  void follow_options(const Options& options);

 private:
  class Service;

  Server& server_;
  // nullptr: there is no port. It outlives its thread, because the bus still posts to it.
  std::unique_ptr<Service> service_;
  Thread thread_;
};

}  // namespace cobnut::sentinel
