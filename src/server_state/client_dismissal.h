// Decides when a member of a failover group dismisses its clients: when another member has become
// the master in its place, and when it has lost its majority or was removed. Many client libraries
// look for the new master only when their connection ends.
//
// A dismissed client begins no further command. It gets the replies of those that have run, and
// then its connection ends (net/connection.h). Later connections are not affected. Any thread.
#pragma once

#include "base/mutex.h"

namespace cobnut {

struct GroupView;
struct Server;

class ClientDismissal {
 public:
  void follow_view(Server& server, const GroupView& before, const GroupView& after);
  // The member becomes a replica, perhaps before a view has named its successor.
  // REQUIRES: all shards are held, so that no waiting write gets READONLY.
  void end_mastership(Server& server);

 private:
  Mutex mutex_;
  bool was_master_ GUARDED_BY(mutex_) = false;  // It still has the clients of its time as master.
};

// In a failover group, it lets the views dismiss clients. REQUIRES: the bus thread has not started.
void dismiss_clients_by_views(Server& server);

// Whether the clients of a master would have been dismissed by now.
bool has_lost_mastership(const Server& server);

}  // namespace cobnut
