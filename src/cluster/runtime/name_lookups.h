// Resolves seeds and hostnames to addresses. A look-up may take long, so each runs on a detached
// thread of its own. Only the bus thread uses this class.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/bus_step.h"

namespace cobnut::cluster {

class NameLookups {
 public:
  // Starts a look-up. It does nothing if this seed is already being looked up, or too many are.
  void begin(const Seed& seed);
  // Returns the look-ups that have succeeded since the last call. Failures are only logged.
  std::vector<input::LookedUp> take_results();

 private:
  struct Lookup;

  std::vector<std::shared_ptr<Lookup>> lookups_;
  std::set<std::string> failed_;  // the hosts whose failure has already been logged
};

}  // namespace cobnut::cluster
