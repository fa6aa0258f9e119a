// A replica set record says that no query has carried a master's last MAP.SYNC to the other masters
// yet. So its successor carries one in its place (X11). Any thread that holds no shard.
#pragma once

#include "executor/mirror/mirror.h"
#include "executor/publish_record.h"

namespace cobnut {

// Sets or removes the record, as the mirror says. Returns false if that has to be tried again,
// because the first shard is busy or writes are paused.
inline bool try_update_sync_record(Server& server, Mirror& mirror) {
  bool is_done = false;
  try_with_shard(server, 0, [&](Effects* effects) {
    const Bytes wanted = mirror.undelivered_sync_us() ? "undelivered" : "";
    ReplicaSetRecords& records = server.replica_set_records;
    is_done = records.get(mirror.sync_record_name) == wanted;
    if (is_done || !may_publish(server)) return;
    records.set(effects, mirror.sync_record_name, wanted);
    is_done = true;
  });
  return is_done;
}

// Removes the record of a delivered MAP.SYNC, and sets that of an assumed one.
inline void tend_sync_record(Server& server, Mirror& mirror) {
  if (!server.lifecycle.has_data() || !server.cluster.shows_slots() || !may_publish(server)) return;
  const bool has_record = !server.replica_set_records.get(mirror.sync_record_name).empty();
  if (mirror.undelivered_sync_us().has_value() != has_record)
    try_update_sync_record(server, mirror);
}

}  // namespace cobnut
