// sentinel-port: its listeners, its connections and its one thread. The thread takes no shard, so
// it answers while the member loads its data or runs a script. README.md has the rules.
//
// Without sentinel-port there is no thread. open(), start() and stop() belong to the main thread.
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

  // Listens, and starts the thread. REQUIRES: the bus is open, and its thread has not started.
  Status open(const Options& options);
  // Subscribers get the last events, and then all connections close. REQUIRES: the bus still runs.
  void stop();

  void follow_options(const Options& options);  // CONFIG SET; any thread

 private:
  class Inbox;
  class Service;

  Server& server_;
  std::shared_ptr<Inbox> inbox_;  // nullptr: there is no port
  std::unique_ptr<Service> service_;
  Thread thread_;
};

}  // namespace cobnut::sentinel
