// When a member of a failover group dismisses its clients:
//
//   - A view names another master in its place.
//   - It has lost its majority, or was removed. If it was the master of a group with a
//     sentinel-port, it does so again 1, 3, 7 and 15 seconds later. The other members name it until
//     they have elected a successor, so a client may have returned.
//   - The bus makes it a replica. A client may have seen the role `master` until then, even if no
//     view has named this member since its start.
//   - It is promoted or gets another master, in a group that has a sentinel-port. Sentinel closes
//     the clients then too, and some libraries read a server's role only when they connect.
//
// Many client libraries look for the new master only when their connection ends. A dismissed client
// begins no further command. It gets the replies of those that have run, and then its connection
// ends (net/connection.h). Later connections are not affected.
#pragma once

namespace cobnut {

struct Server;

// Any thread. If it holds all shards, no command that waits for them or for a pause runs any more.
void dismiss_clients(Server& server);

// Call it when a replica is promoted or gets another master. It spares the clients of master-port,
// and the client that has asked for the change. REQUIRES: all shards are held, or no loop runs.
void dismiss_clients_of_replica(Server& server);

// In a failover group, it lets the views dismiss clients. REQUIRES: the bus thread has not started.
void dismiss_clients_by_views(Server& server);

// Whether the clients of a master would have been dismissed by now. Any thread.
bool has_lost_mastership(const Server& server);

}  // namespace cobnut
