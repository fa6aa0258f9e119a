#include "cluster/runtime/port_probes.h"

#include <algorithm>

#include "config/failover_options.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kKnockEveryMs = 200;
// Knocks overlap, so that one answer is enough on a link that loses packets.
constexpr size_t kOpenKnocksMax = 8;

}  // namespace

// A member without a master-port needs no way to those of others. A voter judges them all the same,
// because a majority may need its report. An implied master-port counts as none, at either end.
std::map<std::string, SilentPorts> PortProbes::look(const GroupView& view, const Options& options,
                                                    int64_t now_ms) {
  const bool minds_master_ports = has_written_master_port(options) || options.failover_vote_only;
  Targets before = std::exchange(targets_, {});
  const auto silent_since_ms = [&](const PeerView& peer, uint16_t port) {
    if (port == 0 || !is_address(peer.host_to_dial())) return kForever;
    const Targets::key_type place(peer.host_to_dial(), port);
    targets_.insert(before.extract(place));
    Target& target = targets_[place];
    probe(target, {.host = place.first, .port = port, .from = options.bind_source_addr}, now_ms);
    return target.silent_since_ms;
  };
  std::map<std::string, SilentPorts> silent;
  for (const PeerView& peer : view.peers) {
    if (peer.is_myself || !peer.is_reachable || !peer.is_member || peer.only_votes) continue;
    const bool is_judged = minds_master_ports && !peer.implies_master_port;
    const SilentPorts ports = {
        .port_ms = silent_since_ms(peer, peer.port_for(options.tls_replication)),
        .master_port_ms = silent_since_ms(peer, is_judged ? peer.master_port : 0)};
    if (std::min(ports.port_ms, ports.master_port_ms) != kForever) silent[peer.id] = ports;
  }
  return silent;
}

void PortProbes::probe(Target& target, const ConnectOptions& to, int64_t now_ms) {
  const auto take_answers = [&] {
    if (std::ranges::none_of(target.knocks, &Knock::is_answered)) return;
    target.knocks.clear();
    target.silent_since_ms = kForever;
  };
  take_answers();
  if (now_ms - target.knocked_ms < kKnockEveryMs) return;
  target.knocked_ms = now_ms;
  target.silent_since_ms = std::min(target.silent_since_ms, now_ms);
  if (target.knocks.size() == kOpenKnocksMax) target.knocks.pop_front();
  target.knocks.emplace_back(to);
  take_answers();  // On the same host the answer comes at once.
}

}  // namespace cobnut::cluster
