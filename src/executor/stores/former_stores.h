// The data remember from which stores their keys have come, in the replica set record "stores". So
// the record is in the AOF, in dumps and on replicas, in order with the keys. A master whose maps
// have other stores drops these keys, and renews the record in the same frame (rule O30 of
// store/README.md). A replica keeps what its master has. Until a new master may write,
// PauseReason::kFormerStores keeps its clients from these keys.
#pragma once

#include <string>

#include "base/bytes.h"

namespace cobnut {

class Effects;
struct Server;

enum class DroppedKeys : bool {
  // They had a store, and have another one. A new address does not count, since members may reach
  // one database in different ways, and since it may contain a password.
  kOfReplacedStores,
  kOfAllChanges,  // They may also have another address, their first store, or none any more.
};

// Returns the prefixes of the maps in force, each with a digest of its store. Any thread.
std::string describe_stores(const Server& server, DroppedKeys which);
bool has_current_store_record(const Server& server);  // Any thread.

// Makes commands on data wait if the record names a store that was replaced.
// REQUIRES: this server serves no client yet, or is being promoted.
void begin_former_stores_pause(Server& server);
// Ends that pause if no client can read a key of a former store from this master. Otherwise the
// waiting requests are judged again, since the cluster may be down by now.
// REQUIRES: a shard is held, so that no promotion is under way.
void review_former_stores_pause(Server& server);

// -- These REQUIRE that all shards are held.

// `former` is an earlier result of describe_stores(which). Returns whether it has dropped a key.
bool drop_keys_of_former_stores(Server& server, Bytes former, DroppedKeys which);

// Records the stores in force. REQUIRES: this server may write, and has no key of a former store.
void renew_store_record(Server& server, Effects* effects);
// Drops the keys of the stores that were replaced since the record, and renews it. Data without a
// record keep all keys. REQUIRES: this server may write.
void adopt_current_stores(Server& server, Effects* effects);

}  // namespace cobnut
