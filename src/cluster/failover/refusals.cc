#include "cluster/failover/refusals.h"

#include <algorithm>

#include "cluster/failover/founder.h"
#include "cluster/failover/group_status.h"
#include "cluster/failover/peer_links.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kFailedLoginsOfRisk = 2;  // A single one may have timed out on a busy machine.

// Returns true if a member of the group is at this entry, as far as this node knows.
bool leads_to_member(const BusContext& bus, const Peer& peer) {
  return std::ranges::any_of(bus.members.all(), [&](const auto& node) {
    return peer.is_at(node->address) && bus.failover.membership.members.any_names(node->id);
  });
}

// A server that has returned empty answers under a new id, so it does not count for the member
// whose address it has. An entry that was not tried yet may be about to refuse.
bool may_be_running(const BusContext& bus, const Node& member) {
  return std::ranges::any_of(bus.failover.peers, [&](const Peer& peer) {
    if (peer.answers && is_reachable(bus, peer)) return peer.id == member.id;
    return peer.is_at(member.address) && !member.has(node_flag::kNoAddress) &&
           (!peer.login_refusal.empty() || !peer.was_tried);
  });
}

// Returns a sentence that says why the group may not be lost, or an empty text. This node counts
// only beside a refusal, because a working login would then give the group its majority back.
std::string sign_of_life(const BusContext& bus) {
  const std::string refusals = describe_refusals(bus);
  const bool do_most_run = is_majority(bus, [&](const Node& member) {
    return &member == &bus.myself() ? !refusals.empty() : may_be_running(bus, member);
  });
  if (!do_most_run) return unanswering_callers(bus);
  return refusals.empty() ? "Most members answer, or have not been tried yet" : refusals;
}

std::string own_login_risk(const BusContext& bus) {
  if (std::string refusals = describe_refusals(bus); !refusals.empty()) return refusals;
  const std::string closed = labels_of(bus, [&](const Peer& peer) {
    return peer.answers && peer.failed_logins >= kFailedLoginsOfRisk && leads_to_member(bus, peer);
  });
  if (closed.empty()) return {};
  return "This member cannot open a new link to " + closed +
         ", although an old one works. Check the firewall, and bind there";
}

}  // namespace

void take_login_result(BusContext& bus, const input::LoginEnded& login) {
  for (Peer& peer : bus.failover.peers) {
    if (peer.entry.host != login.host || peer.entry.bus_port != login.bus_port) continue;
    bus.has_changed |= peer.login_refusal != login.refusal;
    peer.login_refusal = login.refusal;
    peer.failed_logins = login.is_accepted ? 0 : peer.failed_logins + 1;
  }
}

// The sentence has only the first reason, because the peers mostly share it.
std::string describe_refusals(const BusContext& bus) {
  const auto refuses = [&](const Peer& peer) {
    return !peer.login_refusal.empty() && (!bus.failover.is_formed() || leads_to_member(bus, peer));
  };
  const auto first = std::ranges::find_if(bus.failover.peers, refuses);
  if (first == bus.failover.peers.end()) return {};
  return "The login of this member is refused at " + labels_of(bus, refuses) + ": " +
         first->login_refusal;
}

std::string takeover_advice(const BusContext& bus) {
  return std::string("If these never return, FAILOVER TAKEOVER") +
         (sign_of_life(bus).empty() ? "" : " FORCE") +
         " at one member founds a new group from its data, and loses the writes that it lacks";
}

Status check_takeover(const BusContext& bus, const admin_request::FoundGroup& request) {
  const std::string sign = request.is_forced ? "" : sign_of_life(bus);
  if (sign.empty()) return Ok{};
  return Error{"The group may still be alive. " + sign +
               ". FAILOVER TAKEOVER FORCE goes ahead, and loses the writes that this member lacks"};
}

bool lacks_login(const BusContext& bus) { return !own_login_risk(bus).empty(); }

std::string login_risk(const BusContext& bus) {
  if (std::string own = own_login_risk(bus); !own.empty()) return own;
  const std::string others = labels_of(bus, [&](const Peer& peer) {
    return peer.answers && peer.report.lacks_login && peer.id != bus.myself().id &&
           bus.failover.membership.members.any_names(peer.id);
  });
  if (others.empty()) return {};
  return "A new login of " + others + " at another member fails. INFO failover there says why";
}

}  // namespace cobnut::cluster
