// Computes checksums of the settings that all members of a failover group should share. Users,
// options and maps are not replicated, so the members compare these checksums and report where they
// differ.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cobnut {
struct Server;
}

namespace cobnut::cluster {

// Maps a name for the operator, such as "users", to a checksum. Names consist of a-z, 0-9 and
// dashes.
using Fingerprints = std::map<std::string, uint64_t>;

// The bus thread calls this once a second. It waits for no shard. A member that only votes returns
// fewer entries, so compare only the entries that both members have.
Fingerprints fingerprints_of(Server& server);

}  // namespace cobnut::cluster
