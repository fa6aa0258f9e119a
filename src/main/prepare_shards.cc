#include "main/prepare_shards.h"

#include <memory>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/random.h"
#include "config/shard_count.h"
#include "keyspace/maps/shard_maps.h"
#include "memory/large.h"
#include "persist/aof/replay/log_start.h"
#include "persist/outbox_data.h"
#include "script/function_store.h"
#include "script/library_data.h"
#include "search_service/install.h"
#include "server_state/server.h"
#include "store/map_store.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

// Before the first key is hashed. A log keeps its seed over restarts.
void take_seed_of_log(const Options& options) {
  const std::optional<uint64_t> seed = aof::seed_of_log(options.dir + "/log");
  if (seed) set_hash_seed(*seed);
}

// The replica set records are there from the beginning. The other kinds live in higher layers.
void add_side_data(Server& server) {
  server.side_data.add(std::make_unique<OutboxData>(server));
  server.side_data.add(std::make_unique<LibraryData>());
  server.saving.libraries = library_codes;
}

Status open_tier(Server& server, const Options& options) {
  if (options.tier_dir.empty()) return Ok{};
  if (const auto warning = tier::file_system_warning(options.tier_dir))
    log::warning("config", "{}", *warning);
  const tier::Geometry geometry{options.tier_segment_size,
                                options.tier_size / options.tier_segment_size};
  auto file = tier::open_direct_file(options.tier_dir, geometry.file_bytes());
  auto opened = file.ok() ? tier::Tier::open(std::move(*file), geometry) : Error{file.error()};
  if (!opened.ok()) return Error{"tier-dir " + options.tier_dir + ": " + opened.error()};
  if (options.tier_debug != "no") {
    (*opened)->settings.forced.store(options.tier_debug == "always" ? tier::Forced::kAlways
                                                                    : tier::Forced::kInPlace);
  }
  server.use_tier(std::move(*opened));
  return Ok{};
}

}  // namespace

Status prepare_shards(Server& server, const Options& options, size_t threads) {
  const size_t count = shard_count(options, threads);
  server.run_id = random_hex(40);
  server.started_ms = monotonic_clock_ms();
  if (options.appendonly) take_seed_of_log(options);
  const ShardSetup setup{
      .databases = static_cast<int>(options.databases),
      .pages = server.pages,
      .large = large_allocator(options.allocator == Allocator::kPooled ? AllocatorKind::kPooled
                                                                       : AllocatorKind::kStandard),
      .budget = server.budget,
      .now_ms = wall_clock_ms()};
  static_assert(kShardsMax <= ShardMap::kCountMax);
  server.pages.set_shards(count);
  server.shards.build(count, setup);
  for (Shard* shard : server.shards)
    shard->keyspace.require_permit_while([&server] { return server.lifecycle.has_data(); });
  RETURN_IF_ERROR(open_tier(server, options));
  for (const Shard* shard : server.shards) server.memory_at_start += shard->keyspace.used_bytes();
  add_side_data(server);
  search_service::install(server);
  store::install_stores(server, options);
  RETURN_IF_ERROR(server.maps.prepare(options));
  server.maps.follow(options);
  server.follow_maxmemory();
  server.follow_import_mode();
  for (Shard* shard : server.shards) shard->keyspace.maps().pause_idling();  // until all is loaded
  server.follow_notifications();
  server.tracking.prepare();
  return Ok{};
}

}  // namespace cobnut
