#include "server_state/compression.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "compression/block_cache.h"
#include "compression/trainer.h"
#include "keyspace/compression/compressed_values.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/loaded_hashes.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

using Room = Repacker::Room;

// Z6. With eviction, the walk is one more writer. Without, it leaves clients a 16th of the limit.
Room room_under(uint64_t limit, uint64_t used, bool evicts) {
  if (limit == 0) return Room::kYes;
  if (evicts) return used <= limit + limit / 256 ? Room::kYes : Room::kSoon;
  return used < limit - limit / 16 ? Room::kYes : Room::kNo;
}

uint64_t bytes_of_map(const MapTable& table, MapNumber map) {
  return static_cast<uint64_t>(std::max<int64_t>(table.load(map).bytes.load(), 0));
}

// Higher levels save about a tenth. Data that are further above their limit are left to eviction.
bool may_fit_if_recompressed(uint64_t limit, uint64_t used, uint64_t stored_bytes,
                             uint64_t reserve = 0) {
  return limit > 0 && used + reserve > limit && used <= limit + stored_bytes / 8;
}

}  // namespace

Compression::~Compression() {
  if (training_thread_.joinable()) training_thread_.join();
}

// ---- the main thread

void Compression::tick() {
  constexpr int64_t kRestFactor = 4;  // so training takes at most a fifth of a core
  tend_block_cache();
  publish_overhead();
  if (monotonic_clock_ms() < next_training_ms_.load()) return;
  if (training_thread_.joinable()) training_thread_.join();
  const MapTablePointer table = server_.maps.table();
  std::vector<std::shared_ptr<compression::Trainer>> due;
  for_maps(table->sets().compressed, [&](MapNumber map) {
    if ((*table)[map].trainer->is_due()) due.push_back((*table)[map].trainer);
  });
  if (due.empty()) return;
  next_training_ms_.store(INT64_MAX);
  Result<Thread> started = start_thread(
      "compression",
      [this, due = std::move(due)]() mutable {
        const int64_t began_ms = monotonic_clock_ms();
        for (const auto& trainer : std::exchange(due, {})) trainer->train();
        const int64_t now_ms = monotonic_clock_ms();
        next_training_ms_.store(now_ms + kRestFactor * (now_ms - began_ms));
      },
      ThreadKind::kBackground);
  if (started.ok()) {
    training_thread_ = std::move(*started);
    return;
  }
  constexpr int64_t kRetryMs = 60'000;
  log::warning("compression", "cannot start a thread to train a dictionary: {}; next try in 60 s",
               started.error());
  next_training_ms_.store(monotonic_clock_ms() + kRetryMs);
}

// The cache may take a 64th of maxmemory. What was not used for one period is freed.
void Compression::tend_block_cache() {
  constexpr int64_t kPeriodMs = 2000;
  const OptionsReadGuard reads(server_.options);
  const uint64_t maxmemory = server_.options.current().maxmemory;
  compression::set_block_cache_limit(
      std::clamp<uint64_t>(maxmemory == 0 ? UINT64_MAX : maxmemory / 64,
                           compression::kBlockCacheBytesMin, compression::kBlockCacheBytesMax));
  if (monotonic_clock_ms() < next_sweep_ms_) return;
  next_sweep_ms_ = monotonic_clock_ms() + kPeriodMs;
  compression::free_idle_block_copies();
  compression::free_idle_block_contexts();
}

void Compression::publish_overhead() {
  const MapTablePointer table = server_.maps.table();
  size_t bytes = compression::bytes_of_dictionaries() + compression::bytes_of_block_contexts() +
                 compression::bytes_of_block_cache();
  for_maps(table->sets().compressed,
           [&](MapNumber map) { bytes += (*table)[map].trainer->sample_bytes(); });
  server_.budget.publish(static_cast<int64_t>(bytes - published_bytes_.exchange(bytes)));
}

// ---- the walk

bool Compression::repack_slice(Shard& shard) {
  constexpr size_t kTickUs = 1000, kSliceUsMin = 8;  // for all shards of a loop, and for one
  const size_t slice_us =
      std::clamp(kTickUs * server_.loops.size() / server_.shards.size(), kSliceUsMin, kTickUs);
  return shard.repacker.run(static_cast<int64_t>(slice_us),
                            [&](MapNumber map) { return room_of(shard.keyspace, map); });
}

Room Compression::room_of(const Keyspace& keyspace, MapNumber map) const {
  const bool is_master = !server_.replication.is_replica.load();  // a replica evicts nothing
  const ShardMaps& maps = keyspace.maps();
  const uint64_t candidates =
      keyspace.evictor().candidates(server_.maps.eviction()) + maps.evicted_last.get();
  const Room of_server = room_under(server_.options.current().maxmemory, server_.budget.used(),
                                    is_master && candidates > 0);
  const Room of_map = room_under(maps.table()[map].max_bytes, bytes_of_map(maps.table(), map),
                                 is_master && maps.stats(map).candidates.get() > 0);
  return std::max(of_server, of_map);
}

// ---- loading

// A start trains other dictionaries than the process had before. If they are a little worse, a
// cache that was full would evict.
void Compression::end_loading() {
  constexpr int kLevels[] = {3, 9};
  for (int round = 0; round < 2; round++) {  // a later shard may fill a sample for an earlier one
    for (Shard* shard : server_.shards) shard->repacker.compress_loaded();
  }
  shrink_loaded_hashes(server_);
  for (const int level : kLevels) {
    if (needs_recompression()) recompress(level);
  }
}

bool Compression::needs_recompression() {
  if (server_.maps.in_force().sets().compressed == 0) return false;
  for (Shard* shard : server_.shards) shard->publish_all_memory();
  publish_overhead();
  return maps_to_recompress() != 0;
}

MapSet Compression::maps_to_recompress() const {
  constexpr uint64_t kContextBytes = 128 << 10;  // that each thread takes at its first read
  constexpr uint64_t kOtherThreads = 3;          // which save, compact the log, and replicate
  const MapTable& table = server_.maps.in_force();
  if (may_fit_if_recompressed(server_.options.current().maxmemory, server_.budget.used(),
                              stats().stored_bytes,
                              kContextBytes * (server_.loops.size() + kOtherThreads)))
    return table.sets().compressed;
  MapSet maps = 0;
  for_maps(table.sets().compressed & table.sets().limited, [&](MapNumber map) {
    if (may_fit_if_recompressed(table[map].max_bytes, bytes_of_map(table, map),
                                stats(map).stored_bytes))
      maps |= map_bit(map);
  });
  return maps;
}

void Compression::recompress(int level) {
  MapSet maps = maps_to_recompress();
  log::info("compression", "compressing loaded values at level {} until they fit their limit",
            level);
  compression::Recompressor recompressor(level);
  for (Shard* shard : server_.shards) {
    SlicedWalk walk(shard->keyspace, SlicedWalk::Expired::kVisited);
    const auto recompress = [&](Found found) {
      if (maps & map_bit(found->map())) shard->repacker.recompress(walk.db(), found, recompressor);
    };
    while (maps != 0 && walk.step(recompress)) {
      shard->publish_all_memory();
      maps = maps_to_recompress();
    }
  }
}

// ---- any thread

CompressionStats Compression::stats(std::optional<MapNumber> map) const {
  CompressionStats stats = server_.sums.compressed(map);
  stats.dictionaries = compression::count_dictionaries(map);
  return stats;
}

}  // namespace cobnut
