#include "server_state/client_dismissal.h"

#include <utility>

#include "server_state/failover_group.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void dismiss_all(Server& server) {
  for (const auto& client : server.clients.all()) {
    if (client->peer != ClientInfo::Peer::kNone) continue;
    client->dismiss();
    if (server.kick) server.kick(*client);
  }
}

}  // namespace

void ClientDismissal::follow_view(Server& server, const GroupView& before, const GroupView& after) {
  if (after.is_master()) {
    const MutexLock lock(mutex_);
    was_master_ = true;
  } else if (after.master) {
    end_mastership(server);
  } else if (after.is_cut_off() && !before.is_cut_off()) {
    dismiss_all(server);
  }
}

// The mutex makes a second caller wait until every client is marked.
void ClientDismissal::end_mastership(Server& server) {
  const MutexLock lock(mutex_);
  if (std::exchange(was_master_, false)) dismiss_all(server);
}

void dismiss_clients_by_views(Server& server) {
  if (server.cluster.group == nullptr) return;
  server.cluster.group->watch([&server](const auto& before, const auto& after) {
    server.cluster.group->dismissal.follow_view(server, *before, *after);
  });
}

bool has_lost_mastership(const Server& server) {
  const FailoverGroup::View view = server.cluster.group->view();
  return server.replication.is_replica.load() || view->is_cut_off() ||
         (view->master && !view->is_master());
}

}  // namespace cobnut
