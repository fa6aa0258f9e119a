#include "main/map_digest_check.h"

#include "base/clock.h"
#include "base/log.h"
#include "executor/locks/shard_guard.h"

namespace cobnut {

void MapDigestCheck::tick() {
  const std::string digest = server_.maps.digest();
  const ReplicationState& replication = server_.replication;
  if (digest == server_.replica_set_records.get(Maps::kDigestRecord)) {
    has_warned_ = false;
  } else if (!replication.is_replica.load()) {
    publish(digest);
  } else if (!has_warned_ && replication.replication->stats().link == LinkState::kConnected) {
    has_warned_ = true;
    log::warning("maps",
                 "the maps of this replica differ from those of its master, so a failover would "
                 "change how keys behave: compare MAP.LIST and MAP.GET on both");
  }
}

// A busy shard, or a pause of writes, puts it off until the next tick.
void MapDigestCheck::publish(const std::string& digest) {
  try_with_shard(server_, 0, [&](Effects* effects) {  // I20
    const int64_t now_ms = monotonic_clock_ms();
    if (server_.leads(now_ms) && !server_.pauses_writes(now_ms))
      server_.replica_set_records.set(effects, Maps::kDigestRecord, digest);
  });
}

}  // namespace cobnut
