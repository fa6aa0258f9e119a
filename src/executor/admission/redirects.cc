#include "executor/admission/redirects.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "executor/admission/request_keys.h"
#include "executor/stores/open_slots.h"
#include "server_state/cluster.h"
#include "server_state/cluster_cursor.h"
#include "server_state/cluster_errors.h"
#include "server_state/failover_errors.h"
#include "server_state/failover_group.h"
#include "server_state/lacked_maps.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

// What a request needs of the cluster.
struct SlotNeeds {
  uint32_t slot = kNoSlot;  // the slot of the first key or channel
  bool crosses_slots = false;
  bool has_channels = false;
  bool has_keys = false;
  bool writes = false;
};

SlotNeeds needs_of(const AdmissionRequest& attempt) {
  SlotNeeds needs{.writes = ((attempt.flags() | queued_flags(attempt.request)) & kWrite) != 0};
  for_each_access(attempt, [&](const KeyAccess& access) {
    const uint32_t slot = slot_of(access.key().position);
    if (needs.slot == kNoSlot) needs.slot = slot;
    needs.crosses_slots |= needs.slot != slot;
    (access.spec.flags & kPubsub ? needs.has_channels : needs.has_keys) = true;
  });
  return needs;
}

// Which keys of a request are here, while their slot moves.
struct Presence {
  bool has_some = false, lacks_some = false;
  bool names_several = false;
  bool has_rows = false;  // a store gets the writes to one of them
};

Presence presence_of(const AdmissionRequest& attempt) {
  Presence presence;
  if (attempt.keys == nullptr) return presence;
  std::optional<Bytes> first;
  for_each_access(attempt, [&](const KeyAccess& access) {
    if (access.spec.flags & kPubsub) return;
    if (access.row_flags.has(KeyFlags::kNotKey)) {  // the cursor of CLUSTERSCAN
      const bool has_left = ClusterCursor::is_for_target(access.name(), attempt.server.run_id);
      (has_left ? presence.lacks_some : presence.has_some) = true;
      return;
    }
    const Key key = access.key();
    // A request that will be refused anyway may name keys whose shards are not held.
    if (attempt.keys->held() != nullptr &&
        !attempt.keys->holds(attempt.keys->shard_index(key.position)))
      return;
    // A key whose change the store lacks stays here until that is sent. So does a write that must
    // follow the changes of other keys.
    const Store* const store = attempt.server.maps.store_of_key(0, key.bytes);
    const bool is_unsent =
        attempt.server.shards.of(key.position).outbox.find(key.bytes) != nullptr ||
        (store != nullptr && access.writes() && !attempt.client.never_waits &&
         speaks_for_client(access.spec) && awaits_writes_of_source(attempt.server, *store, key));
    (attempt.keys->look(key) != nullptr || is_unsent ? presence.has_some : presence.lacks_some) =
        true;
    presence.has_rows |= store != nullptr && store->writes();
    if (!first) first = key.bytes;
    presence.names_several |= *first != key.bytes;
  });
  return presence;
}

enum class Routing : uint8_t {
  kRuns,
  kCrossSlot,
  kDown,
  kOnlyReads,
  kTryAgain,
  kSplit,
  kAwaitsFence,
  kAsk,
  kMoved
};

Routing routing_while_down(const Options& options, const SlotNeeds& needs) {
  if (needs.has_channels && !options.cluster_allow_pubsubshard_when_down) return Routing::kDown;
  if (needs.has_keys && !options.cluster_allow_reads_when_down) return Routing::kDown;
  return needs.writes ? Routing::kOnlyReads : Routing::kRuns;
}

Routing fate_while_moving(const AdmissionRequest& attempt, uint32_t slot, SlotState state) {
  if (attempt.request.spec->flags & kMigrates) return Routing::kRuns;
  const bool imports = state == SlotState::kImporting;
  if (imports && !attempt.client.asking && !(attempt.flags() & kAsking)) return Routing::kMoved;
  const Presence presence = presence_of(attempt);
  if (!presence.lacks_some) return Routing::kRuns;
  if (imports) return presence.names_several ? Routing::kTryAgain : Routing::kRuns;
  if (attempt.server.cluster.slots.is_split(slot))
    return (attempt.flags() & kAsking) ? Routing::kRuns : Routing::kSplit;
  if (presence.has_some) return Routing::kTryAgain;
  // A batch of this master's predecessor could still land after a write at the target.
  return presence.has_rows && attempt.server.stores.awaits_fence() ? Routing::kAwaitsFence
                                                                   : Routing::kAsk;
}

Routing fate_of(const AdmissionRequest& attempt, const SlotNeeds& needs, bool is_down) {
  if (needs.crosses_slots) return Routing::kCrossSlot;
  if (is_down) {
    const Routing routing = routing_while_down(attempt.server.options.current(), needs);
    if (routing != Routing::kRuns) return routing;
  }
  const SlotState state = attempt.server.cluster.slots.state(needs.slot);
  if (state == SlotState::kServed) return Routing::kRuns;
  if (state == SlotState::kElsewhere) return Routing::kMoved;
  if (state != SlotState::kOfMaster) return fate_while_moving(attempt, needs.slot, state);
  const bool takes_replica = attempt.client.reads_replica || !needs.has_keys;
  return takes_replica && !needs.writes ? Routing::kRuns : Routing::kMoved;
}

// " 3999 10.0.0.1:6379"
std::string place_of(uint32_t slot, const NodeView& node, EndpointType type, bool tls) {
  const std::string host(endpoint_of(node, type));
  return " " + std::to_string(slot) + " " + host + ":" + std::to_string(node.port_for(tls));
}

// REQUIRES: the slot has an owner.
std::string client_error(Routing routing, uint32_t slot, const ClusterView& view, EndpointType type,
                         bool tls) {
  if (routing == Routing::kMoved) return "MOVED" + place_of(slot, *view.owner_of(slot), type, tls);
  if (routing == Routing::kAsk) {
    const auto open = std::ranges::lower_bound(view.open_slots, slot, {}, &OpenSlot::slot);
    if (open != view.open_slots.end() && open->slot == slot)
      return "ASK" + place_of(slot, view.nodes[open->node], type, tls);
  }
  if (routing == Routing::kAwaitsFence) return std::string(err::kAwaitsFence);
  if (routing == Routing::kSplit) return std::string(err::kSplitSlot);
  if (routing == Routing::kCrossSlot) return std::string(err::kCrossSlot);
  if (routing == Routing::kDown) return std::string(err::kClusterDown);
  return std::string(routing == Routing::kOnlyReads ? err::kClusterOnlyReads : err::kTryAgain);
}

// A script can't follow a redirect, and its client must not repeat what it has done so far.
std::string script_error(Routing routing, const CommandSpec& spec) {
  const std::string name(spec.name);
  if (routing == Routing::kCrossSlot)
    return "ERR Command '" + name +
           "' in script attempted to access keys that don't hash to the same slot";
  if (routing == Routing::kTryAgain || routing == Routing::kSplit)
    return "ERR Unable to execute command '" + name +
           "' in script because undeclared keys were accessed during rehashing of the slot";
  if (routing == Routing::kDown) return std::string(err::kScriptClusterDown);
  return std::string(routing == Routing::kOnlyReads ? err::kScriptClusterOnlyReads
                                                    : err::kScriptKeyElsewhere);
}

Bytes keep_to_one_slot(const ScriptRights& script, uint32_t slot) {
  if (script.slot == nullptr) return {};
  if (*script.slot == kNoSlot) *script.slot = slot;
  return *script.slot == slot ? Bytes() : err::kScriptCrossSlot;
}

// A map with a longer name takes its keys out of this one. Slots may migrate in any case.
bool uses_map(const AdmissionRequest& attempt, const FollowedMap& followed) {
  if (attempt.flags() & (kAsking | kMigrates)) return false;
  const Bytes prefix = prefix_of_map(followed.name);
  bool uses = false;
  for_each_access(attempt, [&](const KeyAccess& access) {
    const auto takes_key = [&](const MapDefinition& map) {
      const Bytes own = prefix_of_map(map.name);
      return own.size() > prefix.size() && access.name().starts_with(own);
    };
    uses |= !(access.spec.flags & kPubsub) && !access.row_flags.has(KeyFlags::kNotKey) &&
            access.name().starts_with(prefix) &&
            std::ranges::none_of(attempt.server.options.current().maps, takes_key);
  });
  return uses;
}

std::string redirect_by_slot(const AdmissionRequest& attempt, bool is_down) {
  const SlotNeeds needs = needs_of(attempt);
  if (needs.slot == kNoSlot) return {};
  const bool in_script = attempt.script != nullptr;
  const Routing routing = fate_of(attempt, needs, is_down);
  if (routing == Routing::kRuns) {
    if (attempt.server.cluster.has_doubt(ClusterState::kLacksMaps)) {
      const auto is_used = [&](const FollowedMap& map) { return uses_map(attempt, map); };
      if (std::string error = lacked_map_error(attempt.server, is_used); !error.empty())
        return error;
    }
    return std::string(in_script ? keep_to_one_slot(*attempt.script, needs.slot) : Bytes());
  }
  const std::shared_ptr<const ClusterView> view = attempt.server.cluster.cluster->view();
  const NodeView* const owner = view->owner_of(needs.slot);
  // A slot that this node owns and does not serve is given away, and its target has not answered.
  if (owner == nullptr || (routing == Routing::kMoved && owner == &view->myself()))
    return std::string(in_script ? err::kScriptSlotNotServed : err::kSlotNotServed);
  if (in_script) return script_error(routing, *attempt.request.spec);
  return client_error(routing, needs.slot, *view,
                      attempt.server.options.current().cluster_preferred_endpoint_type,
                      has_tls(attempt.client.info));
}

std::string redirect_to_master(const AdmissionRequest& attempt) {
  const ReplicationState& state = attempt.server.replication;
  if (attempt.script != nullptr || !state.is_replica.load()) return {};
  const uint64_t for_master = attempt.client.reads_replica ? kWrite : kWrite | kReadonly;
  if (((attempt.flags() | queued_flags(attempt.request)) & for_master) == 0) return {};
  const ReplicationStats stats = state.replication->stats();
  return "REDIRECT " + stats.master_host + ":" + std::to_string(stats.master_port);
}

}  // namespace

std::string redirect(const AdmissionRequest& attempt) {
  const ClusterState& cluster = attempt.server.cluster;
  return cluster.shows_slots() ? redirect_by_slot(attempt, cluster.is_down.load())
                               : redirect_to_master(attempt);
}

std::string redirect_while_up(const AdmissionRequest& attempt) {
  return attempt.server.cluster.shows_slots() ? redirect_by_slot(attempt, false) : std::string();
}

std::string refusal_of_member(const AdmissionRequest& attempt) {
  const ClusterState& cluster = attempt.server.cluster;
  const bool only_votes = attempt.server.options.current().failover_vote_only;
  if ((!only_votes && !cluster.is_down.load()) || attempt.client.replays) return {};
  if (!uses_data(attempt.request)) return {};
  if (only_votes) return std::string(err::kOnlyVotes);
  const FailoverGroup::View view = cluster.group->view();
  return view->waits_for.empty() ? std::string(err::kGroupIsDown) : "MASTERDOWN " + view->waits_for;
}

std::string redirect_to_owner(const AdmissionRequest& attempt, uint32_t slot) {
  DEBUG_ASSERT(attempt.server.cluster.shows_slots());
  const std::shared_ptr<const ClusterView> view = attempt.server.cluster.cluster->view();
  if (view->owner_of(slot) == nullptr) return std::string(err::kSlotNotServed);
  return client_error(Routing::kMoved, slot, *view,
                      attempt.server.options.current().cluster_preferred_endpoint_type,
                      has_tls(attempt.client.info));
}

bool is_redirect(Bytes error) {
  constexpr Bytes kCodes[] = {"MOVED ",     "ASK ",         "TRYAGAIN ",
                              "CROSSSLOT ", "CLUSTERDOWN ", "REDIRECT "};
  return std::ranges::any_of(kCodes, [&](Bytes code) { return error.starts_with(code); });
}

}  // namespace cobnut
