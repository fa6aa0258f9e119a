#include "executor/admission/redirects.h"

#include <algorithm>
#include <optional>

#include "executor/admission/request_keys.h"
#include "server_state/cluster.h"
#include "server_state/cluster_cursor.h"
#include "server_state/cluster_errors.h"

namespace cobnut {
namespace {

// What a request needs of the cluster.
struct Needs {
  uint32_t slot = kNoSlot;  // of its first key or channel
  bool crosses_slots = false;
  bool has_channels = false;
  bool has_keys = false;
  bool writes = false;
};

Needs needs_of(const AdmissionRequest& q) {
  Needs needs{.writes = ((q.flags() | queued_flags(q.request)) & kWrite) != 0};
  for_each_access(q, [&](const KeyAccess& access) {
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

Presence presence_of(const AdmissionRequest& q) {
  Presence presence;
  if (q.keys == nullptr) return presence;
  std::optional<Bytes> first;
  for_each_access(q, [&](const KeyAccess& access) {
    if (access.spec.flags & kPubsub) return;
    if (access.of_row.has(KeyFlags::kNotKey)) {  // the cursor of CLUSTERSCAN
      const bool has_left = ClusterCursor::is_for_target(access.name(), q.server.run_id);
      (has_left ? presence.lacks_some : presence.has_some) = true;
      return;
    }
    const Key key = access.key();
    // A request that will be refused anyway may name keys whose shards are not held.
    if (q.keys->held() != nullptr && !q.keys->holds(q.keys->shard_index(key.position))) return;
    // A key whose change the store lacks stays here until that is sent.
    const bool is_unsent = q.server.shards.of(key.position).outbox.find(key.bytes) != nullptr;
    (q.keys->look(key) != nullptr || is_unsent ? presence.has_some : presence.lacks_some) = true;
    const Store* const store = q.server.stores.of_key(0, key.bytes);
    presence.has_rows |= store != nullptr && store->writes();
    if (!first) first = key.bytes;
    presence.names_several |= *first != key.bytes;
  });
  return presence;
}

enum class Fate : uint8_t {
  kRuns,
  kCrossSlot,
  kDown,
  kOnlyReads,
  kTryAgain,
  kAwaitsFence,
  kAsk,
  kMoved
};

Fate fate_while_down(const Options& options, const Needs& needs) {
  if (needs.has_channels && !options.cluster_allow_pubsubshard_when_down) return Fate::kDown;
  if (needs.has_keys && !options.cluster_allow_reads_when_down) return Fate::kDown;
  return needs.writes ? Fate::kOnlyReads : Fate::kRuns;
}

Fate fate_while_moving(const AdmissionRequest& q, SlotState state) {
  if (q.request.spec->flags & kMigrates) return Fate::kRuns;
  const bool imports = state == SlotState::kImporting;
  if (imports && !q.client.asking && !(q.flags() & kAsking)) return Fate::kMoved;
  const Presence presence = presence_of(q);
  if (!presence.lacks_some) return Fate::kRuns;
  if (imports) return presence.names_several ? Fate::kTryAgain : Fate::kRuns;
  if (presence.has_some) return Fate::kTryAgain;
  // A batch of this master's predecessor could still land after a write at the target.
  return presence.has_rows && q.server.stores.awaits_fence() ? Fate::kAwaitsFence : Fate::kAsk;
}

Fate fate_of(const AdmissionRequest& q, const Needs& needs, bool is_down) {
  if (needs.crosses_slots) return Fate::kCrossSlot;
  if (is_down) {
    const Fate fate = fate_while_down(q.server.options.current(), needs);
    if (fate != Fate::kRuns) return fate;
  }
  const SlotState state = q.server.cluster.slots.state(needs.slot);
  if (state == SlotState::kServed) return Fate::kRuns;
  if (state == SlotState::kElsewhere) return Fate::kMoved;
  if (state != SlotState::kOfMaster) return fate_while_moving(q, state);
  const bool takes_replica = q.client.reads_replica || !needs.has_keys;
  return takes_replica && !needs.writes ? Fate::kRuns : Fate::kMoved;
}

// " 3999 10.0.0.1:6379"
std::string place_of(uint32_t slot, const NodeView& node, EndpointType type, bool tls) {
  const std::string host(endpoint_of(node, type));
  return " " + std::to_string(slot) + " " + host + ":" + std::to_string(node.port_for(tls));
}

// REQUIRES: the slot has an owner.
std::string client_error(Fate fate, uint32_t slot, const ClusterView& view, EndpointType type,
                         bool tls) {
  if (fate == Fate::kMoved) return "MOVED" + place_of(slot, *view.owner_of(slot), type, tls);
  if (fate == Fate::kAsk) {
    const auto open = std::ranges::lower_bound(view.open_slots, slot, {}, &OpenSlot::slot);
    if (open != view.open_slots.end() && open->slot == slot)
      return "ASK" + place_of(slot, view.nodes[open->node], type, tls);
  }
  if (fate == Fate::kAwaitsFence) return std::string(err::kAwaitsFence);
  if (fate == Fate::kCrossSlot) return std::string(err::kCrossSlot);
  if (fate == Fate::kDown) return std::string(err::kClusterDown);
  return std::string(fate == Fate::kOnlyReads ? err::kClusterOnlyReads : err::kTryAgain);
}

// A script can't follow a redirect, and its client must not repeat what it has done so far.
std::string script_error(Fate fate, const CommandSpec& spec) {
  const std::string name(spec.name);
  if (fate == Fate::kCrossSlot)
    return "ERR Command '" + name +
           "' in script attempted to access keys that don't hash to the same slot";
  if (fate == Fate::kTryAgain)
    return "ERR Unable to execute command '" + name +
           "' in script because undeclared keys were accessed during rehashing of the slot";
  if (fate == Fate::kDown) return std::string(err::kScriptClusterDown);
  return std::string(fate == Fate::kOnlyReads ? err::kScriptClusterOnlyReads
                                              : err::kScriptKeyElsewhere);
}

Bytes keep_to_one_slot(const ScriptRights& script, uint32_t slot) {
  if (script.slot == nullptr) return {};
  if (*script.slot == kNoSlot) *script.slot = slot;
  return *script.slot == slot ? Bytes() : err::kScriptCrossSlot;
}

std::string redirect_by_slot(const AdmissionRequest& q, bool is_down) {
  const Needs needs = needs_of(q);
  if (needs.slot == kNoSlot) return {};
  const bool in_script = q.script != nullptr;
  const Fate fate = fate_of(q, needs, is_down);
  if (fate == Fate::kRuns)
    return std::string(in_script ? keep_to_one_slot(*q.script, needs.slot) : Bytes());
  const std::shared_ptr<const ClusterView> view = q.server.cluster.cluster->view();
  const NodeView* const owner = view->owner_of(needs.slot);
  // A slot that this node owns and does not serve is given away, and its target has not answered.
  if (owner == nullptr || (fate == Fate::kMoved && owner == &view->myself()))
    return std::string(in_script ? err::kScriptSlotNotServed : err::kSlotNotServed);
  if (in_script) return script_error(fate, *q.request.spec);
  return client_error(fate, needs.slot, *view,
                      q.server.options.current().cluster_preferred_endpoint_type,
                      has_tls(q.client.info));
}

std::string redirect_to_master(const AdmissionRequest& q) {
  const ReplicationState& state = q.server.replication;
  if (q.script != nullptr || !state.is_replica.load()) return {};
  const uint64_t for_master = q.client.reads_replica ? kWrite : kWrite | kReadonly;
  if (((q.flags() | queued_flags(q.request)) & for_master) == 0) return {};
  const ReplicationStats facts = state.replication->facts();
  return "REDIRECT " + facts.master_host + ":" + std::to_string(facts.master_port);
}

}  // namespace

std::string redirect(const AdmissionRequest& question) {
  const ClusterState& cluster = question.server.cluster;
  return cluster.enabled() ? redirect_by_slot(question, cluster.is_down.load())
                           : redirect_to_master(question);
}

std::string redirect_while_up(const AdmissionRequest& question) {
  return question.server.cluster.enabled() ? redirect_by_slot(question, false) : std::string();
}

std::string redirect_to_owner(const AdmissionRequest& question, uint32_t slot) {
  const std::shared_ptr<const ClusterView> view = question.server.cluster.cluster->view();
  if (view->owner_of(slot) == nullptr) return std::string(err::kSlotNotServed);
  return client_error(Fate::kMoved, slot, *view,
                      question.server.options.current().cluster_preferred_endpoint_type,
                      has_tls(question.client.info));
}

bool is_redirect(Bytes error) {
  constexpr Bytes kCodes[] = {"MOVED ",     "ASK ",         "TRYAGAIN ",
                              "CROSSSLOT ", "CLUSTERDOWN ", "REDIRECT "};
  return std::ranges::any_of(kCodes, [&](Bytes code) { return error.starts_with(code); });
}

}  // namespace cobnut
