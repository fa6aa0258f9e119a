#include "executor/cold/tier_collector.h"

#include <algorithm>
#include <string>
#include <vector>

#include "executor/held_shards.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/eviction/evictor.h"
#include "tier/record.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

constexpr size_t kFreeSegmentsMin = tier::kCollectorSegments + 2;
constexpr uint64_t kSweepPercent = 80;
constexpr uint64_t kSweepsPerSegment = 4, kSweepsSaved = 16;
constexpr size_t kSliceRecords = 64, kSliceBytes = 256 << 10;  // about 100 us

// False: the tier has no room now. The copy of a damaged record is dead at once (T4).
bool copy_record(Keyspace& keyspace, Found stub, const tier::Record& record) {
  if (record.value.size() != stub->stub().value_bytes) return true;
  tier::Tier& tier = *keyspace.tier();
  const auto copy = tier.writer.append(tier::Lane::kCopied, record.key, record.value);
  if (!copy) return false;
  tier.stats.copied_bytes += copy->stub.record_bytes();
  if (copy->stub.checksum == stub->stub().checksum)
    keyspace.cold_values().readdress(stub, copy->stub.address);
  return true;
}

}  // namespace

// The work on one segment.
struct TierCollector::Pass {
  struct OfShard {
    std::vector<std::pair<Position, tier::Record>> records;  // for the holder of the shard
    std::atomic<bool> has_work{false};
  };

  tier::Pin segment;
  tier::Segments::Task task = tier::Segments::kSweep;
  std::string bytes;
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
  Result<Thread> started = start_thread(
      "tier-collector", [this] { run(); }, ThreadKind::kBackground);
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  return Ok{};
}

void TierCollector::stop() {
  stops_.store(true);
  if (thread_.joinable()) thread_.join();
}

void TierCollector::run() {
  constexpr int64_t kRestMs = 100, kShortRestMs = 10;
  while (!stops_.load()) {
    tier_.probe();
    if (begin_segment()) {
      visit_shards(*current());
      if (end_segment()) continue;
    }
    const bool is_tight = tier_.segments.free_count() < kFreeSegmentsMin;
    tier_.writer.await_write(is_tight ? kShortRestMs : kRestMs);
  }
}

// ---- one segment

bool TierCollector::may_sweep() {
  const uint64_t written = tier_.writer.demoted_segments();
  const uint64_t earned = kSweepsPerSegment * (written - std::exchange(segments_seen_, written));
  sweeps_allowed_ = std::min(sweeps_allowed_ + earned, kSweepsSaved);
  return sweeps_allowed_ > 0 &&
         tier_.segments.live_bytes() * 100 > tier_.geometry.file_bytes() * kSweepPercent &&
         (server_.maps.any_evicts() || server_.maps.eviction().evicts()) &&
         server_.lifecycle.has_data() && !server_.replication.is_replica.load();
}

bool TierCollector::begin_segment() {
  if (tier_.reads_time_out()) return false;
  const auto pass = std::make_shared<Pass>();
  if (may_sweep()) pass->segment = tier_.segments.choose(pass->task);
  if (pass->segment) {
    sweeps_allowed_--;
  } else if (tier_.segments.free_count() < kFreeSegmentsMin &&
             tier_.writer.room(tier::Lane::kCopied) != tier::Room::kNo) {
    pass->task = tier::Segments::kCopy;
    pass->segment = tier_.segments.choose(pass->task);
  }
  if (!pass->segment) return false;

  // Of a damaged segment it takes the part before the damage.
  tier_.collector_bytes.store(tier_.geometry.segment_bytes);
  const tier::Fault fault = tier_.read_segment(pass->segment, pass->bytes);
  pass->is_given_up.store(fault != tier::Fault::kNone && fault != tier::Fault::kDamaged);
  pass->shards = std::vector<Pass::OfShard>(server_.shards.size());
  for (const tier::Record& record :
       tier::parse_segment(pass->bytes, pass->segment.address(), tier_.geometry.page_bytes())) {
    const Position position = key_position(record.key);
    Pass::OfShard& part = pass->shards[server_.shards.index_of(position)];
    part.records.emplace_back(position, record);
    part.has_work.store(true, std::memory_order_relaxed);
  }
  const MutexLock lock(mutex_);
  pass_ = pass;
  has_pass_.store(true);
  return true;
}

bool TierCollector::end_segment() {
  const std::shared_ptr<Pass> pass = current();
  const auto has_work = [](const Pass::OfShard& part) { return part.has_work.load(); };
  const bool is_done = !pass->is_given_up.load() && std::ranges::none_of(pass->shards, has_work);
  if (is_done) tier_.segments.note_done(pass->segment, pass->task);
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
  for (bool has_work = true; has_work && !stops_.load();) {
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
  const bool sweeps = pass.task == tier::Segments::kSweep;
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
      keyspace.evictor().evict_if_allowed(db, key);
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
