#include "store/follow/mirror_loader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "keyspace/maps/shard_maps.h"
#include "store/takeover.h"

namespace cobnut::store {
namespace {

constexpr size_t kMirrorBatchKeysMax = 1000, kMirrorBatchBytes = 1 << 20;
constexpr int64_t kMirrorSleepMs = 50, kMirrorRetryMs = 250, kMirrorLogEveryMs = 10'000;

bool has_open_slot(const Server& server) {
  if (!server.cluster.shows_slots()) return false;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    const SlotState state = server.cluster.slots.state(slot);
    if (state == SlotState::kMigrating || state == SlotState::kImporting) return true;
  }
  return false;
}

}  // namespace

void MirrorLoader::run() {
  while (!context_.stops.load()) {
    if (step()) {
      if (mirror_.is_whole()) context_.store.note_change();
      continue;
    }
    log_state();
    context_.mirror_thread.wait_for(std::chrono::milliseconds(kMirrorSleepMs));
  }
}

// The counters are read before may_load() asks whether the map is open. So no step works for a
// reset that has not ended.
bool MirrorLoader::step() {
  follow_resets_and_gaps();
  role_epoch_ = server_.replication.role_epoch.load();
  const int64_t now_ms = monotonic_clock_ms();
  if (!may_load(now_ms)) return false;
  if (!failed_.keys.empty() && now_ms >= failed_.retry_ms) return retry_failed();

  const bool is_page_loaded = mirror_.settled() >= page_end_;
  const bool has_filled = is_page_loaded && fill();
  if (has_filled) page_end_ = mirror_.marked();
  if (mirror_.settled() < mirror_.marked()) return load_marked();
  return has_filled;
}

bool MirrorLoader::may_load(int64_t now_ms) const {
  return context_.store.is_open(role_epoch_, now_ms) && mirror_.has_stream() &&
         server_.leads(now_ms) && loader_.may_ask();
}

// ---- The transitions

// Each reset is also a gap. The gaps are read first, so that a scan can never count for a reset
// whose comparison has not begun.
void MirrorLoader::follow_resets_and_gaps() {
  const uint64_t gaps = mirror_.gaps();
  const uint64_t resets = mirror_.resets();
  if (resets != resets_) {
    resets_ = resets;
    begin_comparison();
  }
  if (gaps != gaps_) {
    gaps_ = gaps;
    scan_.cursor = "0";
    mirror_.scanned_rows.store(0);
    if (phase_ == Phase::kFilled) phase_ = Phase::kScanning;
  }
}

// The reset has removed all marks, also those of the failed keys.
void MirrorLoader::begin_comparison() {
  phase_ = Phase::kComparing;
  comparison_.shard = 0;
  comparison_.walk.reset();
  failed_.keys.clear();
  failed_.bytes = 0;
  mirror_.compared_keys.store(0);
  mirror_.set_trouble(MirrorState::kWhole, {});
}

void MirrorLoader::finish_shard() {
  ASSERT(phase_ == Phase::kComparing);
  mirror_.note_compared(comparison_.shard, resets_);
  comparison_.shard++;
  comparison_.walk.reset();
  if (comparison_.shard == server_.shards.size()) phase_ = Phase::kScanning;
}

void MirrorLoader::finish_scan() {
  // The map can become whole only after all keys in memory were compared (F13, F14).
  ASSERT(phase_ == Phase::kScanning && comparison_.shard == server_.shards.size());
  mirror_.note_scanned(gaps_);
  phase_ = Phase::kFilled;
}

// ---- The fill

bool MirrorLoader::fill() {
  const bool keeps_failing = failed_.keys.size() >= kMirrorBatchKeysMax;
  switch (phase_) {
    case Phase::kComparing:
      // A comparison may free memory, so it goes on if the loads fail for lack of memory.
      if (keeps_failing && !mirror_.is_full()) return false;
      return compare();
    case Phase::kScanning:
      if (keeps_failing || mirror_.is_full() || monotonic_clock_ms() < scan_.due_ms) return false;
      return scan();
    case Phase::kFilled:
      break;
  }
  return false;
}

// Marks keys in memory, until they would fill half a batch.
bool MirrorLoader::compare() {
  constexpr int kSegmentsMax = 64;
  const uint64_t marked_before = mirror_.marked();
  bool is_page_done = false;
  const auto mark_segment = [&](Shard& shard, MapNumber map, Effects*) {
    if (mirror_.resets() != resets_ || !mirror_.has_stream()) {
      is_page_done = true;
      return;
    }
    compare_segment(shard, map);
    is_page_done = mirror_.marked() - marked_before > batch_keys_ / 2;
  };
  for (int i = 0; i < kSegmentsMax && !is_page_done && phase_ == Phase::kComparing; i++) {
    if (!context_.change_own_shard(comparison_.shard, role_epoch_, mark_segment)) return false;
  }
  return true;
}

// Marks the map's keys in the next segment of the shard. A key that cannot get a mark is dropped.
void MirrorLoader::compare_segment(Shard& shard, MapNumber map) {
  const ShardMaps& maps = shard.keyspace.maps();
  std::optional<SlicedWalk>& walk = comparison_.walk;
  if (!walk) walk.emplace(shard.keyspace, SlicedWalk::Expired::kSkipped, 0, 1);
  std::vector<std::string> unmarked;
  const auto mark = [&](Found found) {
    if (maps.of(0, *found.entry) != map) return;
    mirror_.compared_keys++;
    if (!mirror_.mark(Key(found->key()), Mirror::Knowledge::kUnknown))
      unmarked.emplace_back(found->key());
  };
  const bool may_have_keys = maps.weight(map).keys > 0 || maps.is_reassigning();
  const bool has_more = may_have_keys && walk->step(mark);
  for (const std::string& name : unmarked) drop_row(shard, Key(name));
  if (!has_more) finish_shard();
}

// Reads one page of the table's keys, and marks those that memory lacks.
bool MirrorLoader::scan() {
  // MIGRATE must be able to empty a slot, so no scan begins while one is migrating or importing.
  if (scan_.cursor == "0" && has_open_slot(server_)) {
    postpone_scan(MirrorState::kWaiting, "a slot is migrating");
    return false;
  }
  std::string next_cursor = scan_.cursor;
  std::vector<std::string> names;
  if (const MaybeStoreFailure failed = link_.scan(&next_cursor, kMirrorBatchKeysMax, &names)) {
    postpone_scan(MirrorState::kFailing, failed->cause);
    return false;
  }
  if (failed_.keys.empty()) mirror_.set_trouble(MirrorState::kWhole, {});
  const auto mark_if_absent = [this](Shard& shard, const Key& key) {
    if (shard.keyspace.reader(0).find(key) == nullptr)
      mirror_.mark(key, Mirror::Knowledge::kUnknown);
  };
  if (!for_each_locked(context_, sorted_keys(names), mark_if_absent)) return false;
  mirror_.scanned_rows += names.size();
  scan_.cursor = std::move(next_cursor);
  if (scan_.cursor == "0") finish_scan();
  return true;
}

void MirrorLoader::postpone_scan(MirrorState state, std::string cause) {
  mirror_.set_trouble(state, std::move(cause));
  scan_.due_ms = monotonic_clock_ms() + kMirrorRetryMs;
}

// ---- Loads

bool MirrorLoader::retry_failed() {
  std::vector<std::string> names;
  while (!failed_.keys.empty() && names.size() < batch_keys_) {
    names.push_back(std::move(failed_.keys.extract(failed_.keys.begin()).value()));
    failed_.bytes -= Mirror::bytes_of(names.back());
  }
  if (!load(names)) {
    note_failed(std::move(names));
    return false;
  }
  if (failed_.keys.empty()) mirror_.set_trouble(MirrorState::kWhole, {});
  return true;
}

bool MirrorLoader::load_marked() {
  uint64_t last = 0;
  const std::vector<std::string> names = mirror_.next_keys(batch_keys_, &last);
  if (!load(names)) return false;
  mirror_.settle_up_to(last);
  on_settled_();
  return true;
}

// Each batch doubles the size of the next one, until its rows take about kMirrorBatchBytes.
bool MirrorLoader::load(std::span<const std::string> names) {
  MirrorBatch batch(context_, loader_, role_epoch_, resets_);
  const bool is_done = batch.run(names);
  const size_t fitting = names.size() * kMirrorBatchBytes / std::max<size_t>(batch.row_bytes, 1);
  batch_keys_ = std::clamp<size_t>(std::min(2 * batch_keys_, fitting), 1, kMirrorBatchKeysMax);
  if (batch.trouble == MirrorState::kFailing) batch_keys_ = std::min(batch_keys_, kBatchKeysLeast);
  note_failed(std::move(batch.failed));
  return is_done;
}

// If too many keys have failed to remember them all, the mirror is reset and forgets them.
void MirrorLoader::note_failed(std::vector<std::string> names) {
  const int64_t now_ms = monotonic_clock_ms();
  if (!names.empty() && now_ms >= failed_.retry_ms) failed_.retry_ms = now_ms + kMirrorRetryMs;
  for (std::string& name : names) {
    const size_t bytes = Mirror::bytes_of(name);
    if (failed_.keys.insert(std::move(name)).second) failed_.bytes += bytes;
  }
  if (failed_.bytes > Mirror::kQueueBytesMax) reset_mirror(context_);
}

void MirrorLoader::log_state() {
  const MirrorStats stats = mirror_.stats();
  const int64_t now_ms = monotonic_clock_ms();
  if (stats.state < MirrorState::kWhole || stats.state == logged_state_ || now_ms < next_log_ms_)
    return;
  logged_state_ = stats.state;
  const std::string name = printable(context_.store.name);
  if (stats.state == MirrorState::kWhole) {
    log::info("store", "map '%s' is whole", name.c_str());
    return;
  }
  next_log_ms_ = now_ms + kMirrorLogEveryMs;
  log::warning(
      "store", "map '%s' %s, so its queries fail: %s", name.c_str(),
      stats.state == MirrorState::kFull ? "has no room for its table" : "cannot load all rows",
      log::user_data(stats.cause, stats.cause.size()).c_str());
}

}  // namespace cobnut::store
