#include "cli/restored_node.h"

#include <algorithm>
#include <filesystem>

#include "base/random.h"
#include "cluster/bus_message.h"
#include "cluster/nodes_text.h"
#include "cluster/runtime/nodes_file.h"

namespace cobnut {
namespace {

// The node takes its ports from its options when it starts.
Result<ClusterView> view_of_restored_master(const archive::Restored& restored) {
  std::string slots = restored.slots;
  if (!cluster::is_node_id(restored.shard) ||
      slots.find_first_not_of("0123456789,-") != std::string::npos)
    return Error{"its id or its slots are malformed"};
  std::ranges::replace(slots, ',', ' ');
  return cluster::read_nodes_conf(random_hex(cluster::kNodeIdBytes) + " :0@0,,shard-id=" +
                                  restored.shard + " myself,master - 0 0 0 connected " + slots);
}

}  // namespace

Status prepare_restored_node(const Options& options, const std::string& dir,
                             const archive::Restored& restored) {
  if (restored.shard.empty()) return Ok{};
  cluster::NodesFile file(std::filesystem::path(dir) / options.cluster_config_file);
  Result<std::optional<ClusterView>> read = file.open();
  RETURN_IF_ERROR(read);
  // The file of a lone node is replaced, since it may be from a restore of another shard or time.
  const std::optional<ClusterView>& saved = *read;
  Result<ClusterView> view = view_of_restored_master(restored);
  if (!view.ok()) return Error{"cannot use the archive's shard: " + view.error()};
  if (!saved || saved->nodes.size() == 1) return file.save(*view);
  if (saved->myself().replica_set_id == restored.shard ||
      saved->myself().slots == view->myself().slots)
    return Ok{};
  return Error{options.cluster_config_file + " belongs to the shard " +
               saved->myself().replica_set_id +
               ", which has other slots: give that id to --shard, or move the file away"};
}

}  // namespace cobnut
