#include "cluster/failover/ports.h"

#include <algorithm>

#include "cluster/failover/peer_links.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kReportedMsMin = 250;  // A single lost packet causes a shorter silence.
constexpr int64_t kBlockedMsMin = 3000;
constexpr int64_t kUncalledMsMin = 750;  // A member sends its status four times a second.
constexpr int64_t kNewsMs = 600;  // A silence is so much older than the report that shows it.

int64_t blocked_after_ms(const BusContext& bus) {
  return std::max(bus.timeout_ms(), kBlockedMsMin) - kNewsMs;
}

// Only the time counts in which the peer has answered on the bus without a gap. So a slow link, a
// busy machine and a short outage of the whole host add nothing.
int64_t answered_ms(const Peer& peer, int64_t since_ms) {
  if (!peer.answers) return 0;
  return peer.heard_ms - std::min(peer.heard_ms, std::max(since_ms, peer.steady_ms));
}

int64_t missed_ms(const BusContext& bus, const Peer& peer, int64_t SilentPorts::*port) {
  const auto silent = bus.replication.silent_ports.find(peer.id.text());
  if (silent == bus.replication.silent_ports.end()) return 0;
  return answered_ms(peer, silent->second.*port);
}

bool do_most_only_answer(const BusContext& bus, int64_t ms) {
  if (!bus.settings.keeps(Safeguard::kCalledMaster)) return false;
  return is_majority(bus, [&](const Node& member) {
    const Peer* const peer = &member != &bus.myself() ? peer_with(bus, member.id) : nullptr;
    return peer != nullptr && answered_ms(*peer, member.heard_inbound_ms) >= ms;
  });
}

bool do_most_miss_ports(const BusContext& bus, const NodeId& id, int64_t ms) {
  const auto misses = [&](const Peer& peer) {
    const auto missed = peer.report.missed_ports.find(id);
    return peer.answers && missed != peer.report.missed_ports.end() && missed->second >= ms;
  };
  if (std::ranges::none_of(bus.failover.peers, misses) || !bus.failover.is_formed()) return false;
  return is_majority(bus, [&](const Node& member) {
    const Peer* const peer = peer_with(bus, member.id);
    return peer != nullptr && misses(*peer);
  });
}

}  // namespace

std::map<NodeId, int64_t> missed_ports(const BusContext& bus) {
  std::map<NodeId, int64_t> missed;
  if (bus.replication.silent_ports.empty() || !bus.settings.keeps(Safeguard::kPortProbes))
    return missed;
  for (const Peer& peer : bus.failover.peers) {
    const int64_t ms = std::max(missed_ms(bus, peer, &SilentPorts::port_ms),
                                missed_ms(bus, peer, &SilentPorts::master_port_ms));
    if (ms >= kReportedMsMin) missed[peer.id] = ms;
  }
  return missed;
}

bool has_blocked_port(const BusContext& bus) {
  return do_most_miss_ports(bus, bus.myself().id, blocked_after_ms(bus));
}

bool has_silent_port(const BusContext& bus, const NodeId& id) {
  return do_most_miss_ports(bus, id, kReportedMsMin);
}

bool may_have_blocked_port(const BusContext& bus) {
  return has_silent_port(bus, bus.myself().id) &&
         !do_most_miss_ports(bus, bus.myself().id, blocked_after_ms(bus) + 2 * kNewsMs);
}

bool is_out_of_reach(const BusContext& bus) {
  return do_most_only_answer(bus, std::max(bus.timeout_ms(), kUncalledMsMin));
}

bool may_be_out_of_reach(const BusContext& bus) { return do_most_only_answer(bus, kUncalledMsMin); }

// If the fault is the master's, that gives way first.
bool is_of_no_use_to_clients(const BusContext& bus) {
  if (bus.myself().is_master()) return false;
  if (has_blocked_port(bus)) return true;
  const Peer* const master = peer_with(bus, bus.myself().head().id);
  return master != nullptr && bus.settings.failover.master_port != 0 &&
         !bus.settings.failover.implies_master_port &&
         missed_ms(bus, *master, &SilentPorts::master_port_ms) >=
             blocked_after_ms(bus) + 3 * kNewsMs / 2;
}

}  // namespace cobnut::cluster
