#include "cluster/failover/twins.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cluster/failover/forming.h"
#include "cluster/failover/founder.h"
#include "cluster/failover/peer_links.h"
#include "cluster/state/links.h"

namespace cobnut::cluster {
namespace {

using IdStage = OwnIdentity::Stage;

// A member at its saved entry waits at most so long for the other entries, since one may be dead.
constexpr int64_t kOtherEntriesWaitMsMax = 200;
// A member at another entry waits at most so long for a server at its saved entry. The original of
// a clone is often stopped for the copy, and then started together with it.
constexpr int64_t kSavedEntryWaitMsMax = 3000;

const Peer* saved_entry_of(const BusContext& bus) {
  for (const Peer& peer : bus.failover.peers)
    if (peer.is_at(bus.failover.identity.saved_address)) return &peer;
  return nullptr;
}

bool has_twin(const Peer& peer) { return peer.twin.has_value(); }

// The twin with the greater claim keeps the id. The group may have counted the votes
// and acknowledgements of a process that has known a master, so that process comes first. No claim
// ever falls, so an old report cannot make both twins yield.
bool has_better_claim(const BusContext& bus, const PeerReport& twin) {
  const OwnIdentity& own = bus.failover.identity;
  return std::tuple(twin.membership.is_formed(), twin.has_known_master, twin.is_at_saved_entry,
                    twin.token) > std::tuple(bus.failover.is_formed(), own.has_known_master,
                                             own.is_at_saved_entry, bus.settings.failover.token);
}

// The original may be starting too, and its first reports do not show its claim yet. So only a
// server at its saved entry may show its id while a twin answers.
bool has_searched_enough(const BusContext& bus) {
  const FailoverState& state = bus.failover;
  const int64_t waited_ms = bus.since(state.identity.search_began_ms);
  const bool has_tried_all = std::ranges::all_of(state.peers, &Peer::was_tried);
  if (state.identity.is_at_saved_entry)
    return has_tried_all || waited_ms >= std::min(kOtherEntriesWaitMsMax, bus.tick_ms() * 2);
  if (!has_tried_all || std::ranges::any_of(state.peers, has_twin)) return false;
  const Peer* const saved = saved_entry_of(bus);
  const bool has_moved = saved != nullptr && peer_with(bus, bus.myself().id) != nullptr;
  return !has_moved || saved->answers ||
         waited_ms >= std::min(kSavedEntryWaitMsMax, bus.timeout_ms());
}

// A server that loads its data cannot leave its group yet, so it first falls silent.
void yield_id(BusContext& bus, const Peer& peer) {
  bus.warn("The server at " + peer.label() + " has the id of this node, so a directory was " +
           "cloned. That server keeps the id. This one takes a new id, and joins as a new member");
  bus.failover.identity.stage = IdStage::kYields;
  for (const auto& node : bus.members.others()) {
    close_link(bus, node->outbound);
    close_link(bus, node->inbound);
  }
}

// The claim of this node is not complete until its saved entry has been tried. A server that has
// started outside of a group saves its entry when it joins.
void compare_claims(BusContext& bus) {
  OwnIdentity& own = bus.failover.identity;
  if (own.saved_address.ip.empty()) own.saved_address = bus.myself().address;
  if (const Peer* const saved = saved_entry_of(bus)) {
    if (!saved->was_tried) return;
    own.is_at_saved_entry |= saved->answers && saved->id == bus.myself().id;
  }
  for (const Peer& peer : bus.failover.peers)
    if (peer.twin && has_better_claim(bus, *peer.twin)) return yield_id(bus, peer);
}

}  // namespace

void begin_twin_search(BusContext& bus) {
  if (!bus.failover.is_formed()) return;
  bus.failover.identity.stage = IdStage::kSearches;
  bus.failover.identity.search_began_ms = bus.now_ms;
}

void settle_twins(BusContext& bus) {
  OwnIdentity& own = bus.failover.identity;
  if (own.stage != IdStage::kYields) compare_claims(bus);
  if (own.stage == IdStage::kSearches && has_searched_enough(bus)) {
    own.stage = IdStage::kShown;
    bus.tick_at(bus.now_ms);
  }
  if (own.stage == IdStage::kYields) {
    if (bus.is_loading) return;
    take_new_id(bus);
    close_peer_links(bus);  // Their reports were read under the old id.
    own = {};
  }
  const std::string twins = describe_twins(bus);
  if (std::exchange(own.logged_twins, twins) != twins && !twins.empty()) bus.warn(twins);
}

bool hides_id_from(const BusContext& bus, Bytes sender) {
  const IdStage stage = bus.failover.identity.stage;
  return stage == IdStage::kYields ||
         (stage == IdStage::kSearches && sender != bus.myself().id.bytes());
}

std::string describe_twins(const BusContext& bus) {
  const std::vector<Peer>& peers = bus.failover.peers;
  const bool has_own_twin = std::ranges::any_of(peers, has_twin);
  const std::string labels = labels_of(bus, [&](const Peer& peer) {
    if (!peer.answers) return has_twin(peer);
    if (peer.id == bus.myself().id) return has_own_twin;
    return std::ranges::any_of(peers, [&](const Peer& other) {
      return other.answers && other.id == peer.id && other.report.token != peer.report.token;
    });
  });
  if (labels.empty()) return {};
  return "These servers share a node id, because a directory was cloned: " + labels +
         ". Unless one of them takes a new id by itself, stop the clone and empty its `dir`";
}

}  // namespace cobnut::cluster
