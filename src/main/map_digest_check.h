// Compares the maps of a master and its replicas. The master publishes its digest, and a replica
// warns if its own differs. A new master first drops the keys of former stores. Owner: the main
// thread.
#pragma once

#include <cstdint>
#include <future>
#include <optional>

#include "server_state/server.h"

namespace cobnut {

class MapDigestCheck {
 public:
  explicit MapDigestCheck(Server& server) : server_(server) {}
  void tick();

 private:
  bool adopt_stores();
  void warn_of_lasting_difference();

  Server& server_;
  std::future<void> adoption_;  // It waits for the shards.
  std::optional<int64_t> differs_since_ms_;
  bool has_warned_ = false;
};

// A master without a bus needs nobody's consent, so it drops the keys of former stores before it
// serves. Other servers do that in MapDigestCheck::tick(), as soon as they lead, and their
// clients wait until then.
void adopt_stores_at_start(Server& server);

// Other maps may drop the rows of a mirror, so its logged age must not outlive a change of the maps
// (F17). Returns false if some age stays for now. `waits` is as for publish_record().
bool remove_ages_of_other_maps(Server& server, bool waits);

}  // namespace cobnut
