// A replica set's data end with the membership (rule 8 of cluster/ownership/README.md).
#pragma once

namespace cobnut {

class Effects;
struct Server;

namespace cluster {

// Drops the keys, and the side data that belong to the replica set. It returns when the disk has
// the records of that, so nodes.conf never names the new set beside the data of the old one.
// `outer`: the effects of the caller, which do not get these records; nullptr: nobody listens.
// REQUIRES: all shards are held.
void drop_replica_set_data(Server& server, Effects* outer);

}  // namespace cluster
}  // namespace cobnut
