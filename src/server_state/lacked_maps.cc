#include "server_state/lacked_maps.h"

#include "base/format.h"
#include "base/text.h"
#include "server_state/cluster.h"
#include "server_state/server.h"

namespace cobnut {

std::vector<FollowedMap> followed_maps_of(const Options& options) {
  std::vector<FollowedMap> followed;
  for (const MapDefinition& map : options.maps) {
    if (map.store.follows || map.store.mirrors) followed.push_back({map.name, map.store.mirrors});
  }
  return followed;
}

// It compares with the options, so a change counts here before the bus has heard of it.
std::string lacked_map_error(const Server& server,
                             const std::function<bool(const FollowedMap&)>& is_used) {
  if (!server.cluster.has_doubt(ClusterState::kLacksMaps)) return {};
  const std::vector<FollowedMap> own = followed_maps_of(server.options.current());
  const std::shared_ptr<const ClusterView> view = server.cluster.cluster->view();
  for (const NodeView& node : view->nodes) {
    if (node.slots.empty() || &node == &view->myself()) continue;
    for (const FollowedMap& map : node.followed_maps) {
      if (map.is_among(own) || !is_used(map)) continue;
      return formatted(
          "STORE map '{}' lacks {} on this node, but the master {}:{} has it: set it on all nodes, "
          "or on none",
          printable(map.name), map.is_mirrored ? "mirror" : "follow", node.ip,
          node.port_for(false));
    }
  }
  return {};
}

}  // namespace cobnut
