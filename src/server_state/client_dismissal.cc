#include "server_state/client_dismissal.h"

#include <algorithm>

#include "base/clock.h"
#include "server_state/failover_group.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void dismiss_client(Server& server, ClientInfo& client) {
  if (client.peer != ClientInfo::Peer::kNone) return;
  client.dismiss();
  if (server.kick) server.kick(client);
}

// A client may have found this member through the sentinel-port of another one.
bool has_sentinel_port(const GroupView& view) {
  return std::ranges::any_of(view.peers,
                             [](const PeerView& peer) { return peer.sentinel_port != 0; });
}

class Dismissals {
 public:
  bool is_due(const GroupView& before, const GroupView& after) {
    const bool is_replaced = was_master_ && after.master && !after.is_master();
    if (after.master) was_master_ = after.is_master();
    if (!after.is_cut_off()) return is_replaced;
    const int64_t now_ms = monotonic_clock_ms();
    if (!before.is_cut_off()) {
      pause_ms_ = kFirstPauseMs;
    } else if (was_master_ && has_sentinel_port(after) && pause_ms_ <= kLastPauseMs &&
               now_ms - dismissed_ms_ >= pause_ms_) {
      pause_ms_ *= 2;
    } else {
      return false;
    }
    dismissed_ms_ = now_ms;
    return true;
  }

 private:
  static constexpr int64_t kFirstPauseMs = 1000, kLastPauseMs = 8000;

  bool was_master_ = false;
  int64_t dismissed_ms_ = 0, pause_ms_ = 0;
};

}  // namespace

void dismiss_clients(Server& server) {
  for (const auto& client : server.clients.all()) dismiss_client(server, *client);
}

void dismiss_clients_of_replica(Server& server) {
  FailoverGroup* const group = server.cluster.group;
  if (group == nullptr || !has_sentinel_port(*group->view())) return;
  const uint64_t requester = group->take_requester();
  for (const auto& client : server.clients.all()) {
    if (!client->wants_master && client->id != requester) dismiss_client(server, *client);
  }
}

// An election alone dismisses nobody, because the same master may win it.
void dismiss_clients_by_views(Server& server) {
  if (server.cluster.group == nullptr) return;
  server.cluster.group->watch(
      [&server, dismissals = Dismissals()](const auto& before, const auto& after) mutable {
        if (dismissals.is_due(*before, *after)) dismiss_clients(server);
      });
}

bool has_lost_mastership(const Server& server) {
  const FailoverGroup::View view = server.cluster.group->view();
  return server.replication.is_replica.load() || view->is_cut_off() ||
         (view->master && !view->is_master());
}

}  // namespace cobnut
