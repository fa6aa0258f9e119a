// Compares the maps of a master and its replicas. The master publishes its digest, and a replica
// warns if its own differs. Owner: the main thread.
#pragma once

#include "server_state/server.h"

namespace cobnut {

class MapDigestCheck {
 public:
  explicit MapDigestCheck(Server& server) : server_(server) {}
  void tick();

 private:
  Server& server_;
  bool has_warned_ = false;
};

}  // namespace cobnut
