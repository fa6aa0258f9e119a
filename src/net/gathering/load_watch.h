// Measures the load of the loops, and sets Server::gathers_clients. Owner: the first loop.
#pragma once

#include <cstdint>
#include <optional>

#include "net/gathering/gathering_rule.h"

namespace cobnut {

struct Options;
struct Server;

// Whether gather-clients is auto, and this server's replies wait for backups.
bool gathers_by_load(const Server& server, const Options& options);

class LoadWatch {
 public:
  explicit LoadWatch(Server& server) : server_(server) {}
  void tick();

 private:
  // The totals since the start.
  struct Reading {
    int64_t at_us = 0;      // monotonic
    uint64_t position = 0;  // in the stream of changes
    uint64_t reads = 0;
    uint64_t long_work_ns = 0;
    int64_t cpu_of_all_us = 0;
    int64_t cpu_of_first_us = 0;
  };

  bool follow_load();
  Reading read() const;
  static LoopLoad load_between(const Reading& before, const Reading& after);

  Server& server_;
  GatheringRule rule_;
  std::optional<Reading> last_;
};

}  // namespace cobnut
