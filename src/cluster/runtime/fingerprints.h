// Checksums of the settings that all members of a failover group should share. Users, options and
// maps stay each member's own, so the members compare these and report where they differ.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cobnut {
struct Server;
}

namespace cobnut::cluster {

// The keys are names for the operator, such as "users". They consist of a-z, 0-9 and dashes.
using Fingerprints = std::map<std::string, uint64_t>;

// The bus thread calls it once a second. It waits for no shard. A member that only votes has fewer
// keys, so compare only the keys that both members have.
Fingerprints fingerprints_of(Server& server);

}  // namespace cobnut::cluster
