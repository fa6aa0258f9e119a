// The nodes of a cluster keep their own maps, and tell each other which of them follow a store. A
// node that lacks `follow` or `mirror` for such a map of another master does not serve it (I63).
// Any thread that may read the options may call this.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "config/options.h"
#include "server_state/cluster_view.h"

namespace cobnut {

struct Server;

std::vector<FollowedMap> followed_maps_of(const Options& options);

// Returns the error for the first lacked map that a request uses, or an empty string.
std::string lacked_map_error(const Server& server,
                             const std::function<bool(const FollowedMap&)>& is_used);

}  // namespace cobnut
