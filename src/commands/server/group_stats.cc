#include "commands/server/group_stats.h"

#include <algorithm>
#include <cstdint>

#include "base/text.h"
#include "config/console_address.h"

namespace cobnut {
namespace {

PeerRole role_in_group(const PeerView& peer, const GroupView& view) {
  if (&peer == view.master_peer()) return PeerRole::kMaster;
  if (peer.only_votes) return PeerRole::kVoter;
  return peer.has_link || (peer.is_member && view.master) ? PeerRole::kReplica : PeerRole::kNone;
}

// The master knows what each replica has acknowledged. Another member can only compare two offsets
// that it has heard at different times.
uint64_t lag_of_replica(const PeerView& replica, const PeerView& master,
                        const BackupStats& backups) {
  const auto copy = std::ranges::find(backups.copies, replica.id, &BackupStats::Copy::id);
  if (master.is_myself && copy != backups.copies.end()) return copy->behind_bytes;
  return master.offset - std::min(master.offset, replica.offset);
}

PeerStats peer_stats_of(const PeerView& peer, const GroupView& view, const BackupStats& backups) {
  const uint16_t port = peer.port != 0 ? peer.port : peer.tls_port;
  PeerStats stats{.address = host_and_port(peer.host, port),
                  .host = peer.host,
                  .id = peer.id,
                  .port = port,
                  .role = role_in_group(peer, view),
                  .is_myself = peer.is_myself,
                  .is_member = peer.is_member,
                  .is_reachable = peer.is_reachable || peer.is_myself,
                  .is_in_sync = peer.is_in_sync,
                  .differences = peer.differences,
                  .refusal = printable(peer.refusal)};
  if (stats.role == PeerRole::kReplica && view.master)
    stats.lag_bytes = lag_of_replica(peer, *view.master_peer(), backups);
  return stats;
}

}  // namespace

FailoverStats group_stats_of(const GroupView& view, const BackupStats& backups,
                             NodeReadiness readiness) {
  FailoverStats stats{.state = name_of(view.state),
                      .waits_for = printable(view.waits_for),
                      .risk = printable(view.risk),
                      .epoch = view.epoch,
                      .members = view.members,
                      .majority = view.majority,
                      .can_lose_one = view.can_lose_one,
                      .is_ready = readiness == NodeReadiness::kReady && !view.has_blocked_port &&
                                  view.state != GroupView::State::kNoMajority};
  for (const PeerView& peer : view.peers) stats.peers.push_back(peer_stats_of(peer, view, backups));
  if (view.master) stats.master = stats.peers[*view.master].address;
  return stats;
}

}  // namespace cobnut
