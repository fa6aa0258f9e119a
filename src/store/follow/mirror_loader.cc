#include "store/follow/mirror_loader.h"

#include <algorithm>
#include <utility>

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
  for (uint32_t slot = 0; slot < kSlots && server.cluster.shows_slots(); slot++) {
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

// The counters are read before the gate, so no step works for a reset that has not ended.
bool MirrorLoader::step() {
  const uint64_t gaps = mirror_.gaps(), resets = mirror_.resets();
  if (resets != resets_) start_over(resets);
  if (std::exchange(gaps_, gaps) != gaps) {
    cursor_ = "0";
    mirror_.scanned_rows.store(0);
  }
  role_epoch_ = server_.replication.role_epoch.load();
  const int64_t now_ms = monotonic_clock_ms();
  if (!context_.store.is_open(role_epoch_, now_ms) || !mirror_.has_stream() ||
      !server_.leads(now_ms) || !loader_.may_ask())
    return false;
  if (!failed_.empty() && now_ms >= retry_ms_) return retry_failed();
  const bool has_filled = mirror_.settled() >= filled_up_to_ && fill();
  if (has_filled) filled_up_to_ = mirror_.marked();
  return mirror_.settled() < mirror_.marked() ? load_marked() : has_filled;
}

void MirrorLoader::start_over(uint64_t resets) {
  resets_ = resets;
  failed_.clear();
  failed_bytes_ = next_shard_ = 0;
  walk_.reset();
  mirror_.compared_keys.store(0);
  mirror_.set_trouble(MirrorState::kWhole, {});
}

// ---- loads

bool MirrorLoader::retry_failed() {
  std::vector<std::string> names;
  while (!failed_.empty() && names.size() < batch_keys_) {
    names.push_back(std::move(failed_.extract(failed_.begin()).value()));
    failed_bytes_ -= Mirror::bytes_of(names.back());
  }
  if (!load(names)) {
    note_failed(std::move(names));
    return false;
  }
  if (failed_.empty()) mirror_.set_trouble(MirrorState::kWhole, {});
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

// A batch grows until its rows take about kMirrorBatchBytes.
bool MirrorLoader::load(std::span<const std::string> names) {
  MirrorBatch batch(context_, loader_, role_epoch_, resets_);
  const bool is_done = batch.run(names);
  const size_t fitting = names.size() * kMirrorBatchBytes / std::max<size_t>(batch.row_bytes, 1);
  batch_keys_ = std::clamp<size_t>(std::min(2 * batch_keys_, fitting), 1, kMirrorBatchKeysMax);
  if (batch.trouble == MirrorState::kFailing) batch_keys_ = std::min(batch_keys_, kBatchKeysLeast);
  note_failed(std::move(batch.failed));
  return is_done;
}

// Beyond its limit the mirror forgets which keys they are, and so has to begin again.
void MirrorLoader::note_failed(std::vector<std::string> names) {
  const int64_t now_ms = monotonic_clock_ms();
  if (!names.empty() && now_ms >= retry_ms_) retry_ms_ = now_ms + kMirrorRetryMs;
  for (std::string& name : names) {
    const size_t bytes = Mirror::bytes_of(name);
    if (failed_.insert(std::move(name)).second) failed_bytes_ += bytes;
  }
  if (failed_bytes_ > Mirror::kQueueBytesMax) reset_mirror(context_);
}

// ---- the fill (F14)

// A comparison may free memory, so it goes on in a full server.
bool MirrorLoader::fill() {
  const bool keeps_failing = failed_.size() >= kMirrorBatchKeysMax;
  if (next_shard_ < server_.shards.size())
    return (mirror_.is_full() || !keeps_failing) && compare();
  return !mirror_.is_scanned() && !mirror_.is_full() && !keeps_failing &&
         monotonic_clock_ms() >= scan_ms_ && scan();
}

bool MirrorLoader::compare() {
  const uint64_t marked_before = mirror_.marked();
  bool is_in_force = true, has_room = true;
  const auto mark_segment = [&](Shard& shard, MapNumber map, Effects*) {
    const ShardMaps& maps = shard.keyspace.maps();
    if (!walk_) walk_.emplace(shard.keyspace, SlicedWalk::Expired::kSkipped, 0, 1);
    std::vector<std::string> unmarked;
    const auto mark = [&](Found found) {
      if (maps.of(0, *found.entry) != map) return;
      mirror_.compared_keys++;
      if (!mirror_.mark(Key(found->key()), Mirror::Knowledge::kUnknown))
        unmarked.emplace_back(found->key());
    };
    has_room = mirror_.resets() == resets_ && mirror_.has_stream();
    if (!has_room) return;
    const bool goes_on = (maps.weight(map).keys > 0 || maps.is_reassigning()) && walk_->step(mark);
    for (const std::string& name : unmarked) drop_row(shard, Key(name));
    has_room = mirror_.marked() - marked_before <= batch_keys_ / 2;
    if (goes_on) return;
    mirror_.note_compared(next_shard_++, resets_);
    walk_.reset();
  };
  constexpr int kSegmentsMax = 64;
  for (int i = 0;
       i < kSegmentsMax && is_in_force && has_room && next_shard_ < server_.shards.size(); i++)
    is_in_force = context_.change_own_shard(next_shard_, role_epoch_, mark_segment);
  return is_in_force;
}

// MIGRATE must be able to empty a slot, so the scan waits until none is open.
bool MirrorLoader::scan() {
  const auto wait = [this](MirrorState state, std::string cause) {
    mirror_.set_trouble(state, std::move(cause));
    scan_ms_ = monotonic_clock_ms() + kMirrorRetryMs;
    return false;
  };
  if (cursor_ == "0" && has_open_slot(server_))
    return wait(MirrorState::kWaiting, "a slot is migrating");
  std::string next = cursor_;
  std::vector<std::string> names;
  if (const MaybeStoreFailure failed = link_.scan(&next, kMirrorBatchKeysMax, &names))
    return wait(MirrorState::kFailing, failed->cause);
  if (failed_.empty()) mirror_.set_trouble(MirrorState::kWhole, {});
  const auto mark_if_absent = [this](Shard& shard, const Key& key) {
    if (shard.keyspace.reader(0).find(key) == nullptr)
      mirror_.mark(key, Mirror::Knowledge::kUnknown);
  };
  if (!for_each_locked(context_, sorted_keys(names), mark_if_absent)) return false;
  mirror_.scanned_rows += names.size();
  cursor_ = std::move(next);
  if (cursor_ == "0") mirror_.note_scanned(gaps_);
  return true;
}

void MirrorLoader::log_state() {
  const MirrorStats stats = mirror_.stats();
  const int64_t now_ms = monotonic_clock_ms();
  if (stats.state < MirrorState::kWhole || stats.state == logged_state_ || now_ms < log_ms_) return;
  logged_state_ = stats.state;
  const std::string name = printable(context_.store.name);
  if (stats.state == MirrorState::kWhole)
    return log::info("store", "map '%s' is whole", name.c_str());
  log_ms_ = now_ms + kMirrorLogEveryMs;
  log::warning(
      "store", "map '%s' %s, so its queries fail: %s", name.c_str(),
      stats.state == MirrorState::kFull ? "has no room for its table" : "cannot load all rows",
      log::user_data(stats.cause, stats.cause.size()).c_str());
}

}  // namespace cobnut::store
