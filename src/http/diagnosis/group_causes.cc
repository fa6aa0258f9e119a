#include "http/diagnosis/group_causes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "config/option_table.h"
#include "server_state/failover_group.h"

namespace cobnut::http {
namespace {

using State = GroupView::State;

bool is_in_state(const FailoverStats& group, State state) { return group.state == name_of(state); }

std::vector<std::string> peers_where(const FailoverStats& group, bool (*holds)(const PeerStats&)) {
  std::vector<std::string> addresses;
  for (const PeerStats& peer : group.peers) {
    if (holds(peer)) addresses.push_back(peer.address);
  }
  return addresses;
}

// Joins the peers to the form of the verb that fits their number.
std::string peers_in_words(const std::vector<std::string>& peers, const char* one,
                           const char* many) {
  return join(peers, ", ") + " " + (peers.size() == 1 ? one : many);
}

}  // namespace

MaybeCause cause_in_group(const Symptoms& now) {
  if (!now.stats.failover) return std::nullopt;
  const FailoverStats& group = *now.stats.failover;
  const auto cause = [&group](const char* finding, const char* advice) {
    return Cause{finding, group.waits_for.empty() ? advice : group.waits_for + "."};
  };
  if (is_in_state(group, State::kForming)) {
    return cause("The failover group has not formed yet.",
                 "Start all peers, each with the same failover-peers.");
  }
  if (is_in_state(group, State::kElecting))
    return cause("The failover group has no master.", "The members are electing one.");
  if (is_in_state(group, State::kNoMajority)) {
    return cause("This member reaches no majority of its group.",
                 "Start the other members again, or repair the network to them.");
  }
  if (is_in_state(group, State::kRemoved)) {
    return cause("The failover group has removed this server.",
                 "Stop it, or list it again in failover-peers at all members.");
  }
  return std::nullopt;
}

MaybeCause cause_in_members(const Symptoms& now) {
  if (!now.stats.failover) return std::nullopt;
  const FailoverStats& group = *now.stats.failover;
  const auto refusing = std::ranges::find_if(
      group.peers, [](const PeerStats& peer) { return !peer.refusal.empty(); });
  if (refusing != group.peers.end()) {
    return Cause{refusing->address + " refuses the login of this member.",
                 "It is running, but " + refusing->refusal + "."};
  }
  const auto silent = peers_where(group, [](const PeerStats& peer) { return !peer.is_reachable; });
  if (silent.empty()) return std::nullopt;
  return Cause{peers_in_words(silent, "does", "do") + " not answer.",
               std::string(group.can_lose_one ? "" : "The group cannot lose another member now. ") +
                   "Start such a peer again, or remove it from failover-peers."};
}

MaybeCause risk_in_group(const Symptoms& now) {
  if (!now.stats.failover || !is_in_state(*now.stats.failover, State::kOk)) return std::nullopt;
  if (MaybeCause cause = cause_in_members(now)) return cause;
  const FailoverStats& group = *now.stats.failover;
  if (group.can_lose_one) return std::nullopt;
  const auto behind = peers_where(group, [](const PeerStats& peer) {
    return !peer.is_member || (peer.role != PeerRole::kVoter && !peer.is_in_sync);
  });
  return Cause{"The failover group cannot lose a member now.",
               (behind.empty() ? group.risk + ". "
                               : peers_in_words(behind, "has", "have") + " not caught up yet. ") +
                   "Stop no member until this has passed."};
}

MaybeCause risk_in_differences(const Symptoms& now) {
  if (!now.stats.failover) return std::nullopt;
  const std::vector<PeerStats>& peers = now.stats.failover->peers;
  const auto peer = std::ranges::find_if(peers, [](auto& one) { return !one.differences.empty(); });
  if (peer == peers.end()) return std::nullopt;
  return Cause{
      peer->address + " differs from this member in " + join(peer->differences, ", ") + ".",
      "A failover would change what clients see. Give the members the same file, and the same "
      "changes of what the group does not share."};
}

}  // namespace cobnut::http
