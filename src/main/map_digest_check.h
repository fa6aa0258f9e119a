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

// Other maps may drop the rows of a mirror, so its logged age must not outlive a change of the maps
// (F17). Returns false if some age stays for now. `waits` is as for publish_record().
bool remove_ages_of_other_maps(Server& server, bool waits);

}  // namespace cobnut
