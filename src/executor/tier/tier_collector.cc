#include "executor/tier/tier_collector.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/server.h"
#include "shard/lock_checks.h"
#include "tier/segments.h"
#include "tier/tier.h"
#include "tier/value_record.h"

namespace cobnut {
namespace {

constexpr size_t kFreeSegmentsMin = tier::kCollectorSegments + 2;
constexpr size_t kSliceRecords = 64, kSliceBytes = 256 << 10;  // about 100 us

constexpr double kSweepAbove = 0.8;  // share of the file that is live

struct SweptMap {
  uint64_t cold_bytes;
  tier::Tags tags;
};

uint64_t cold_bytes_with_flushed(const Server& server) { return server.sums.sizes().cold_bytes; }

// The cold keys of deleted maps count as one more map, with the server's policy.
std::vector<SweptMap> evicting_maps_largest_first(const Server& server) {
  std::vector<SweptMap> maps;
  uint64_t counted = server.tier->segments.flushed_bytes();
  const MapTablePointer table = server.maps.table();
  for_maps(table->sets().all, [&](MapNumber map) {
    const uint64_t bytes = server.sums.of_map(map).cold_bytes;
    counted += bytes;
    const MapPolicy& policy = (*table)[map];
    if (bytes > 0 && policy.evicts())
      maps.push_back({bytes, sweep_tags(map, policy.only_expiring)});
  });
  const uint64_t all = cold_bytes_with_flushed(server);
  if (const EvictionSettings rule = server.maps.eviction(); all > counted && rule.evicts())
    maps.push_back({all - counted, sweep_tags(kNoMap, rule.only_expiring)});
  std::ranges::sort(maps, std::greater(), &SweptMap::cold_bytes);
  return maps;
}

// Whether more than 80 % of the file are in use, apart from flushed keys.
// Only the values of flushed keys are counted. Their names and padding are taken in proportion.
bool needs_sweep(const Server& server) {
  const tier::Tier& tier = *server.tier;
  const auto flushed = static_cast<double>(tier.segments.flushed_bytes());
  const double kept =
      flushed > 0 ? 1 - flushed / static_cast<double>(cold_bytes_with_flushed(server) + 1) : 1;
  return kept * static_cast<double>(tier.segments.live_bytes()) >
         kSweepAbove * static_cast<double>(tier.geometry.file_bytes());
}

struct SweepPlan {
  tier::Pin segment;    // the oldest with such keys; nothing: no cold key may go
  tier::Tags tags = 0;  // keys with these tags are evicted (keyspace/cold/cold_values.h)
};

// Chooses whose keys a full tier evicts. The maps have equal shares of the file, and any may use
// what is free. So of the maps that have a key to give, the one with the most cold bytes gives.
// Maps of about the same size give together, so that their segment is read only once.
SweepPlan plan_sweep(const Server& server) {
  const std::vector<SweptMap> maps = evicting_maps_largest_first(server);
  SweepPlan plan;
  for (const SweptMap& largest : maps) {
    plan.segment = server.tier->segments.oldest_with(largest.tags);
    if (!plan.segment) continue;
    for (const SweptMap& map : maps) {
      if (map.cold_bytes + server.tier->geometry.segment_bytes > largest.cold_bytes)
        plan.tags |= map.tags;
    }
    break;
  }
  return plan;
}

// False: the tier has no room now. The copy of a damaged record is dead at once (T4).
bool copy_record(Keyspace& keyspace, Found stub, const tier::ValueRecord& record) {
  if (record.value.size() != stub->stub().value_bytes) return true;
  tier::Tier& tier = *keyspace.tier();
  const auto copy = tier.writer.append(tier::Lane::kCopied, record.key, record.value);
  if (!copy) return false;
  tier.stats.copied_bytes += copy->stub.record_bytes();
  if (copy->stub.checksum == stub->stub().checksum)
    keyspace.cold_values().readdress(stub, copy->stub.address);
  return true;
}

// A key that is about to be reassigned to a new map is not evicted yet (M1). It gets its tags when
// it gets the new map's number.
void sweep_record(Keyspace& keyspace, int db, const Key& key, const Entry& stub, tier::Tags tags) {
  if ((sweep_tags_of(stub) & tags) != 0 && keyspace.maps().of(db, stub) == stub.map())
    keyspace.evictor().evict_if_allowed(db, key);
}

}  // namespace

// The work on one segment.
struct TierCollector::Pass {
  struct OfShard {
    std::vector<std::pair<Position, tier::ValueRecord>> records;  // for the holder of the shard
    std::atomic<bool> has_work{false};
  };

  tier::Pin segment;
  tier::Tags swept = 0;  // the tags that a sweep has taken from the segment; 0: it is a copy
  std::string bytes;
  bool has_all_records = false;
  bool is_bad_segment = false;  // some are missing, although the drive works
  std::vector<OfShard> shards;
  std::atomic<bool> is_given_up{false};

  bool has_work(size_t shard) const { return shards[shard].has_work.load() && !is_given_up.load(); }
};

TierCollector::TierCollector(Server& server) : server_(server), tier_(*server.tier) {
  server.tier_collector = this;
}

TierCollector::~TierCollector() {
  stop();
  server_.tier_collector = nullptr;
}

Status TierCollector::start() {
  return worker_.start(
      "tier-collector", [this] { run(); }, ThreadKind::kBackground);
}

void TierCollector::run() {
  constexpr int64_t kSleepMs = 100, kShortSleepMs = 10;
  int64_t resumes_ms = 0;
  while (!worker_.is_stopping()) {
    tier_.probe();
    if (monotonic_clock_ms() >= resumes_ms && begin_segment()) {
      visit_shards(*current());
      if (end_segment()) continue;
      resumes_ms = monotonic_clock_ms() + backoff_ms_.pause();
    }
    const bool is_tight = tier_.segments.free_count() < kFreeSegmentsMin;
    tier_.writer.await_write(is_tight ? kShortSleepMs : kSleepMs);
  }
}

// ---- one segment

// A sweep may free no segment, and only leave holes. So while writers lack a segment, sweeps and
// copies take turns.
bool TierCollector::choose_segment(Pass& pass) {
  const bool evicts = (server_.maps.any_evicts() || server_.maps.eviction().evicts()) &&
                      server_.lifecycle.has_data() && !server_.replication.is_replica.load();
  const bool is_due = evicts && needs_sweep(server_);
  SweepPlan sweep = is_due ? plan_sweep(server_) : SweepPlan();
  tier_.writer.expect_sweep(is_due ? static_cast<bool>(sweep.segment) : evicts);

  const size_t free_count = tier_.segments.free_count();
  const bool copies = sweep.segment ? has_swept_ && free_count <= tier::kCollectorSegments
                                    : free_count < kFreeSegmentsMin;
  if (copies && tier_.writer.room(tier::Lane::kCopied) != tier::Room::kNo)
    pass.segment = tier_.segments.emptiest();
  has_swept_ = !pass.segment && sweep.segment;
  if (has_swept_) {
    pass.segment = std::move(sweep.segment);
    pass.swept = tier_.segments.take_tags(pass.segment.address(), sweep.tags);
  }
  return static_cast<bool>(pass.segment);
}

// If a read fails, it takes the records before that place.
void TierCollector::read_records(Pass& pass) {
  tier_.collector_bytes.store(tier_.geometry.segment_bytes);
  const tier::Fault fault = tier_.read_segment(pass.segment, pass.bytes);
  pass.shards = std::vector<Pass::OfShard>(server_.shards.size());
  size_t record_bytes = 0;
  for (const tier::ValueRecord& record :
       tier::parse_segment(pass.bytes, pass.segment.address(), tier_.geometry.page_bytes())) {
    const Position position = key_position(record.key);
    Pass::OfShard& part = pass.shards[server_.shards.index_of(position)];
    part.records.emplace_back(position, record);
    part.has_work.store(true, std::memory_order_relaxed);
    record_bytes += record.bytes;
  }
  pass.has_all_records = record_bytes == tier_.segments.record_bytes_of(pass.segment);
  if (pass.has_all_records || fault == tier::Fault::kTimeout) return;
  tier_.read_errors.add_suspect(pass.segment.address());
  tier_.probe();
  pass.is_bad_segment = !tier_.read_errors.drive_is_away();
}

bool TierCollector::begin_segment() {
  const auto pass = std::make_shared<Pass>();
  if (tier_.reads_time_out() || !choose_segment(*pass)) return false;
  read_records(*pass);
  const MutexLock lock(mutex_);
  pass_ = pass;
  has_pass_.store(true);
  return true;
}

// A bad segment is put off at once, while a sound one keeps its turn during a short outage. A
// copied segment is put off too, since damaged records or flushed keys may keep it from being
// freed.
bool TierCollector::end_segment() {
  const std::shared_ptr<Pass> pass = current();
  const auto has_work = [](const Pass::OfShard& part) { return part.has_work.load(); };
  const bool is_done = pass->has_all_records && std::ranges::none_of(pass->shards, has_work);
  const bool makes_way =
      pass->is_bad_segment || (!pass->has_all_records && backoff_ms_.is_longest());
  if (makes_way || (is_done && pass->swept == 0)) tier_.segments.put_off(pass->segment);
  if (!is_done) tier_.segments.add_tags(pass->segment.address(), pass->swept);
  backoff_ms_.grow();
  if (is_done || pass->is_bad_segment) backoff_ms_.reset();
  tier_.collector_bytes.store(0);
  const MutexLock lock(mutex_);
  has_pass_.store(false);
  pass_.reset();
  return is_done;
}

std::shared_ptr<TierCollector::Pass> TierCollector::current() {
  const MutexLock lock(mutex_);
  return pass_;
}

// The shards take turns, so that none is held again at once. While data are loaded, the loaders
// have the shards, and run the slices.
void TierCollector::visit_shards(Pass& pass) {
  for (bool has_work = true; has_work && !worker_.is_stopping();) {
    has_work = false;
    bool has_progress = false;
    for (size_t index = 0; index < server_.shards.size(); index++) {
      if (pass.has_work(index) && server_.lifecycle.has_data()) {
        with_shard(server_, index,
                   [&] { has_progress |= run_slice(pass, *server_.shards[index]); });
      }
      has_work |= pass.has_work(index);
    }
    if (has_work && !has_progress) tier_.writer.await_write(1);
  }
}

void TierCollector::help(std::span<Shard* const> held) {
  DEBUG_ASSERT(are_held(held));
  const std::shared_ptr<Pass> pass = has_pass_.load() ? current() : nullptr;
  if (pass == nullptr) return;
  for (Shard* shard : held) {
    while (pass->has_work(shard->lock.id()) && run_slice(*pass, *shard)) {
    }
  }
}

// False: it has to wait for the disk, or has given up.
bool TierCollector::run_slice(Pass& pass, Shard& shard) {
  Keyspace& keyspace = shard.keyspace;
  const bool sweeps = pass.swept != 0;
  if (sweeps && (keyspace.expiry_paused() || server_.lifecycle.phase() != Phase::kServing)) {
    pass.is_given_up.store(true);
    return false;
  }
  Pass::OfShard& part = pass.shards[shard.lock.id()];
  size_t bytes = 0;
  for (size_t n = 0; n < kSliceRecords && bytes < kSliceBytes && !part.records.empty(); n++) {
    const auto& [position, record] = part.records.back();
    const Key key(record.key, position);
    const auto [db, stub] = keyspace.cold_values().find_stub(key, record.address);
    if (stub && sweeps) {
      sweep_record(keyspace, db, key, *stub.entry, pass.swept);
    } else if (stub && !copy_record(keyspace, stub, record)) {
      if (tier_.writer.room(tier::Lane::kCopied) == tier::Room::kNo) pass.is_given_up.store(true);
      return false;
    }
    bytes += record.value.size();
    part.records.pop_back();
  }
  part.has_work.store(!part.records.empty());
  return true;
}

}  // namespace cobnut
