// Looks up the addresses of seeds and hostnames. A look-up may take long, so each has a thread of
// its own, which nobody waits for. The bus thread.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/bus_step.h"

namespace cobnut::cluster {

class NameLookups {
 public:
  // Does nothing while this seed is being looked up, or too many are.
  void begin(const Seed& seed);
  // Those that have ended since the last call. A failure is only logged.
  std::vector<input::LookedUp> take_results();

 private:
  struct Lookup;

  std::vector<std::shared_ptr<Lookup>> lookups_;
  std::set<std::string> failed_;  // hosts whose failure is in the log
};

}  // namespace cobnut::cluster
