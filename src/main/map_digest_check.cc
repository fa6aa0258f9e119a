#include "main/map_digest_check.h"

#include <chrono>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "executor/mirror/mirror.h"
#include "executor/publish_record.h"
#include "executor/stores/former_stores.h"
#include "settings/requests.h"

namespace cobnut {

void adopt_stores_at_start(Server& server) {
  if (has_current_store_record(server)) return;
  if (server.cluster.has_bus()) return begin_former_stores_pause(server);
  post_with_all_shards(server, [&server](Effects* effects) {
    if (!server.replication.is_replica.load()) adopt_current_stores(server, effects);
  }).wait();
}

bool remove_ages_of_other_maps(Server& server, bool waits) {
  if (server.maps.digest() == server.replica_set_records.get(Maps::kDigestRecord)) return true;
  bool are_gone = true;
  for (const auto& [name, age] : server.replica_set_records.all(Mirror::kRecordPrefix)) {
    publish_record(server, name, {}, waits);
    are_gone &= server.replica_set_records.get(name) != age;
  }
  return are_gone;
}

// Returns false while that waits for the shards. This thread does not wait, since a slow script may
// hold them.
bool MapDigestCheck::adopt_stores() {
  if (adoption_.valid() && adoption_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    return false;
  if (has_current_store_record(server_) || !may_publish(server_)) return true;
  const auto adopt = [&server = server_](Effects* effects) {
    if (may_publish(server)) adopt_current_stores(server, effects);
  };
  if (try_with_shards(server_, server_.shards.all(), adopt)) return true;
  adoption_ = post_with_all_shards(server_, adopt);
  return false;
}

// A new master publishes its digest a moment after its first replica may have connected.
void MapDigestCheck::warn_of_lasting_difference() {
  constexpr int64_t kLastingMs = 1000;
  const int64_t now_ms = monotonic_clock_ms();
  if (!differs_since_ms_) differs_since_ms_ = now_ms;
  if (now_ms - *differs_since_ms_ < kLastingMs || std::exchange(has_warned_, true)) return;
  log::warning("maps",
               "the maps of this replica differ from those of its master, so a failover would "
               "change how keys behave: compare MAP.LIST and MAP.GET on both");
}

void MapDigestCheck::tick() {
  if (!adopt_stores()) return;
  if (server_.pauses.has(PauseReason::kFormerStores))
    try_with_shard(server_, 0, [this] { review_former_stores_pause(server_); });
  const std::string digest = server_.maps.digest();
  const ReplicationState& replication = server_.replication;
  if (digest == server_.replica_set_records.get(Maps::kDigestRecord)) {
    has_warned_ = false;
  } else if (!replication.is_replica.load()) {
    if (remove_ages_of_other_maps(server_, false))
      publish_record(server_, Maps::kDigestRecord, digest);
  } else if (replication.replication->stats().link == LinkState::kConnected &&
             !shares_settings(server_)) {
    // A replica that shares them has each change of a map before its master's digest.
    return warn_of_lasting_difference();
  }
  differs_since_ms_.reset();
}

}  // namespace cobnut
