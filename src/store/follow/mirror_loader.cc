#include "store/follow/mirror_loader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/stores/sync_record.h"
#include "keyspace/maps/shard_maps.h"
#include "store/takeover.h"

namespace cobnut::store {
namespace {

constexpr size_t kMirrorBatchKeysMax = 1000, kMirrorBatchBytes = 1 << 20;
constexpr int64_t kMirrorSleepMs = 50, kMirrorRetryMs = 250, kMirrorLogEveryMs = 10'000;

}  // namespace

void MirrorLoader::run() {
  while (!context_.stops.load()) {
    logged_age_.tend();
    tend_sync_record(server_, mirror_);
    if (step()) {
      if (mirror_.serves_queries()) context_.store.note_change();
      continue;
    }
    log_state();
    context_.mirror_thread.wait_for(std::chrono::milliseconds(kMirrorSleepMs));
  }
}

// Does one piece of loading work. The order of the calls matters. follow_resets_and_gaps() reads
// how often all keys were invalidated, and that count may include an unfinished invalidation.
// may_load() comes later and is false during an invalidation, so no load uses such a count.
bool MirrorLoader::step() {
  follow_resets_and_gaps();
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  if (std::exchange(role_epoch_, role_epoch) != role_epoch) begin_comparison();
  const int64_t now_ms = monotonic_clock_ms();
  if (!may_load(now_ms)) return false;
  if (phase_ == Phase::kFilled && is_page_loaded() && is_pass_due(now_ms)) begin_comparison();
  const int64_t began_us = monotonic_clock_us();
  const bool has_worked = work(now_ms);
  if (pass_.has_begun && !pass_.is_finished && has_worked && failed_.keys.empty()) {
    pass_.work_us += monotonic_clock_us() - began_us;
    if (!earlier_pass_ms_) progress_.set_pass_ms(pass_.work_us / 1000);
  }
  if (phase_ == Phase::kFilled && is_page_loaded()) finish_pass();
  return has_worked;
}

bool MirrorLoader::work(int64_t now_ms) {
  if (!failed_.keys.empty() && now_ms >= failed_.retry_ms) return retry_failed();

  const bool has_filled = is_page_loaded() && fill();
  const MirrorProgress now = progress_.now();
  if (has_filled) page_end_ = now.marked;
  if (now.has_queued_keys()) return load_marked();
  return has_filled;
}

// Returns true if this node may read the table now. A cluster master without hash slots loads no
// rows. It only scans the key names, to be ready for its first slot. So it skips the checks that
// guard the loading of rows.
bool MirrorLoader::may_load(int64_t now_ms) const {
  if (!mirror_.has_stream.load()) return false;
  if (server_.leads(now_ms))
    return loader_.may_ask() && context_.store.is_open(role_epoch_, now_ms);
  return context_.awaits_slots() && context_.store.freshness.is_fresh(role_epoch_, now_ms) &&
         !progress_.now().has_queued_keys();
}

// Returns true if it is time to re-read the whole table (a pass). To spare the database, the pause
// between periodic passes is at least as long as a pass. If passes are too slow to keep the data
// within max-stale, frequent passes are useless, so the pause is nine times as long.
bool MirrorLoader::is_pass_due(int64_t now_ms) const {
  constexpr int64_t kUnfitPassesPerPause = 9;
  const MirrorAge age = progress_.now().age;
  const bool was_reset = pass_.resets != resets_;
  const bool lacks_directory =
      server_.cluster.shows_slots() &&
      mirror_.directory.state(role_epoch_) == KeyDirectory::State::kMissing;
  if (age.method == MirrorMethod::kFollow) return was_reset || lacks_directory;
  const int64_t max_stale_ms = context_.store.freshness.max_stale_ms.load();
  const int64_t work_ms = pass_.work_us / 1000, paused_ms = now_ms - pass_.scanned_ms;
  if (was_reset && age.method == MirrorMethod::kCompare) return true;
  if (!age.needs_passes(max_stale_ms)) return paused_ms >= kUnfitPassesPerPause * work_ms;
  const bool is_wanted = was_reset || age.ordered_ms >= pass_.began_ms ||
                         now_ms >= pass_.began_ms + max_stale_ms / 2 - work_ms;
  return is_wanted && paused_ms >= work_ms;
}

// ---- Changes of phase

// Restarts the reading of the table if another part of the server has asked for that. A rise of the
// counter `starts` asks to reload all rows. A rise of `gaps` says that memory may lack some rows,
// so only the scan of the table's keys restarts.
void MirrorLoader::follow_resets_and_gaps() {
  const MirrorProgress now = progress_.now();
  resets_ = now.resets;
  if (std::exchange(starts_, now.starts) != now.starts) {
    failed_.keys.clear();
    failed_.bytes = 0;
    progress_.set_trouble(MirrorState::kWhole, {});
    begin_comparison();
  }
  if (std::exchange(gaps_, now.gaps) == now.gaps) return;
  scan_.cursor = "0";
  pass_.is_finished = false;
  if (phase_ == Phase::kFilled) phase_ = Phase::kScanning;
}

void MirrorLoader::begin_comparison() {
  phase_ = Phase::kComparing;
  pass_ = {};
  comparison_.shard = 0;
  comparison_.walk.reset();
  scan_.cursor = "0";
  mirror_.compared_keys.store(0);
  mirror_.scanned_rows.store(0);
}

void MirrorLoader::finish_shard() {
  ASSERT(phase_ == Phase::kComparing);
  mirror_.marks_in(comparison_.shard).note_compared(pass_.resets);
  comparison_.shard++;
  comparison_.walk.reset();
  if (comparison_.shard == server_.shards.size()) phase_ = Phase::kScanning;
}

void MirrorLoader::finish_scan() {
  // The scan for new rows runs only after all keys in memory were queued for reload (F13, F14).
  ASSERT(phase_ == Phase::kScanning && comparison_.shard == server_.shards.size());
  mirror_.left_out.note_keyless(scan_.keyless.count, scan_.keyless.example);
  progress_.note_scanned(pass_.resets, gaps_);
  pass_.scanned_ms = monotonic_clock_ms();
  phase_ = Phase::kFilled;
}

// Records that the whole table was read, so memory has all commits from before that read began
// (F13). The reported duration is the shorter of the last two reads, which ignores one outlier.
void MirrorLoader::finish_pass() {
  if (pass_.is_finished || !failed_.keys.empty() || progress_.now().starts != starts_) return;
  pass_.is_finished = true;
  const int64_t work_ms = pass_.work_us / 1000;
  progress_.set_pass_ms(std::min(work_ms, earlier_pass_ms_.value_or(work_ms)));
  earlier_pass_ms_ = work_ms;
  progress_.note_pass(pass_.role_epoch, pass_.began_ms, gaps_);
  on_settled_();
}

// ---- Passes over the whole table

bool MirrorLoader::fill() {
  const bool keeps_failing = failed_.keys.size() >= kMirrorBatchKeysMax;
  switch (phase_) {
    case Phase::kComparing:
      // Reloads continue even if memory is full, because finding deleted rows frees memory.
      if (keeps_failing && !progress_.now().is_full()) return false;
      return pass_.has_begun ? compare() : begin_pass();
    case Phase::kScanning:
      if (keeps_failing || progress_.now().is_full() || monotonic_clock_ms() < scan_.due_ms)
        return false;
      return scan();
    case Phase::kFilled:
      break;
  }
  return false;
}

// Begins a re-read of the whole table (a pass). It first queues the rows that were skipped earlier
// for invalid content. They have no key in memory, so nothing else would notice their deletion.
bool MirrorLoader::begin_pass() {
  if (monotonic_clock_ms() < scan_.due_ms) return false;
  MirrorMethod method = MirrorMethod::kUnknown;
  std::string cause;
  if (const MaybeStoreFailure failed = link_.method(&method, &cause)) {
    postpone_scan(MirrorState::kFailing, failed->cause);
    return false;
  }
  if (failed_.keys.empty()) progress_.set_trouble(MirrorState::kWhole, {});
  progress_.set_method(method, std::move(cause));
  pass_ = {.role_epoch = role_epoch_, .resets = resets_, .began_ms = monotonic_clock_ms()};
  const std::vector<std::string> names = mirror_.left_out.keys();
  const auto mark = [this](Shard&, const Key& key) {
    if (!mirror_.distrust(key)) mirror_.left_out.erase(key.bytes);
  };
  pass_.has_begun = for_each_locked(context_, sorted_keys(names), mark);
  return pass_.has_begun;
}

// Queues the next keys in memory, about half a batch, to be reloaded from the database.
bool MirrorLoader::compare() {
  constexpr int kSegmentsMax = 64;
  const uint64_t marked_before = progress_.now().marked;
  bool is_page_done = false;
  const auto mark_segment = [&](Shard& shard, MapNumber map, Effects*) {
    if (progress_.now().starts != starts_ || !mirror_.has_stream.load()) {
      is_page_done = true;
      return;
    }
    compare_segment(shard, map);
    is_page_done = progress_.now().marked - marked_before > batch_keys_ / 2;
  };
  for (int i = 0; i < kSegmentsMax && !is_page_done && phase_ == Phase::kComparing; i++) {
    if (!context_.change_own_shard(comparison_.shard, role_epoch_, mark_segment)) return false;
  }
  return true;
}

// Queues the map's keys in the next segment of the shard's key table for a reload. A key that
// cannot be queued is removed from memory.
void MirrorLoader::compare_segment(Shard& shard, MapNumber map) {
  const ShardMaps& maps = shard.keyspace.maps();
  std::optional<SlicedWalk>& walk = comparison_.walk;
  if (!walk) {
    // Loads that are already in flight may return old rows, so they must not count as reloads.
    shard.fetches.outdate_map(map);
    walk.emplace(shard.keyspace, SlicedWalk::Expired::kSkipped, 0, 1);
  }
  std::vector<std::string> unmarked;
  const auto mark = [&](Found found) {
    if (maps.of(0, *found.entry) != map) return;
    mirror_.compared_keys++;
    const Key key(found->key());
    // The key may have an unsent write, with a copy of the row. That copy is outdated too (F10).
    mark_entry_stale(shard, key);
    if (!mirror_.distrust(key)) unmarked.emplace_back(key.bytes);
  };
  const bool may_have_keys = maps.weight(map).keys > 0 || maps.is_reassigning();
  const bool has_more = may_have_keys && walk->step(mark);
  for (const std::string& name : unmarked) drop_row(shard, Key(name));
  if (!has_more) finish_shard();
}

// Reads one page of the table's keys, and queues a load for each that memory lacks.
bool MirrorLoader::scan() {
  if (scan_.cursor == "0") {
    if (server_.cluster.shows_slots()) mirror_.directory.begin_scan(role_epoch_);
    scan_.keyless = {};
    mirror_.scanned_rows.store(0);
  }
  std::string next_cursor = scan_.cursor;
  std::vector<std::string> names;
  if (const MaybeStoreFailure failed =
          link_.scan(&next_cursor, kMirrorBatchKeysMax, &names, &scan_.keyless)) {
    postpone_scan(MirrorState::kFailing, failed->cause);
    return false;
  }
  if (failed_.keys.empty()) progress_.set_trouble(MirrorState::kWhole, {});
  const auto mark_if_absent = [this](Shard& shard, const Key& key) {
    mirror_.directory.add(slot_of(key.position), key.bytes);
    if (shard.keyspace.reader(0).find(key) == nullptr) mirror_.distrust(key);
  };
  if (!for_each_locked(context_, sorted_keys(names), mark_if_absent)) return false;
  mirror_.scanned_rows += names.size();
  scan_.cursor = std::move(next_cursor);
  if (scan_.cursor == "0") finish_scan();
  return true;
}

void MirrorLoader::postpone_scan(MirrorState state, std::string cause) {
  progress_.set_trouble(state, std::move(cause));
  scan_.due_ms = monotonic_clock_ms() + kMirrorRetryMs;
}

// ---- Loads

bool MirrorLoader::retry_failed() {
  std::vector<std::string> names;
  while (!failed_.keys.empty() && names.size() < batch_keys_) {
    names.push_back(std::move(failed_.keys.extract(failed_.keys.begin()).value()));
    failed_.bytes -= MirrorProgress::bytes_of(names.back());
  }
  if (!load(names)) {
    note_failed(std::move(names));
    return false;
  }
  if (failed_.keys.empty()) progress_.set_trouble(MirrorState::kWhole, {});
  return true;
}

bool MirrorLoader::load_marked() {
  uint64_t last = 0;
  const std::vector<std::string> names = progress_.next_keys(batch_keys_, &last);
  if (!load(names)) return false;
  progress_.settle_up_to(last);
  on_settled_();
  return true;
}

// Loads a batch of keys. The batch size doubles until a batch's rows take about kMirrorBatchBytes.
bool MirrorLoader::load(std::span<const std::string> names) {
  MirrorBatch batch(context_, loader_, role_epoch_, resets_);
  const bool is_done = batch.run(names);
  const size_t fitting = names.size() * kMirrorBatchBytes / std::max<size_t>(batch.row_bytes, 1);
  batch_keys_ = std::clamp<size_t>(std::min(2 * batch_keys_, fitting), 1, kMirrorBatchKeysMax);
  if (batch.trouble == MirrorState::kFailing) batch_keys_ = std::min(batch_keys_, kBatchKeysLeast);
  note_failed(std::move(batch.failed));
  return is_done;
}

// Remembers keys whose loads have failed, for a retry. If they take too much memory, the mirror
// forgets them, and reloads the whole table instead.
void MirrorLoader::note_failed(std::vector<std::string> names) {
  const int64_t now_ms = monotonic_clock_ms();
  if (!names.empty() && now_ms >= failed_.retry_ms) failed_.retry_ms = now_ms + kMirrorRetryMs;
  for (std::string& name : names) {
    const size_t bytes = MirrorProgress::bytes_of(name);
    if (failed_.keys.insert(std::move(name)).second) failed_.bytes += bytes;
  }
  if (failed_.bytes <= MirrorProgress::kQueueBytesMax) return;
  progress_.start_over();
  warn_clients_of_map(context_);
}

void MirrorLoader::log_state() {
  const MirrorStats stats = mirror_.stats();
  const int64_t now_ms = monotonic_clock_ms();
  log_left_out(stats);
  if (stats.state < MirrorState::kWhole || stats.state == logged_state_ || now_ms < next_log_ms_)
    return;
  logged_state_ = stats.state;
  const std::string name = printable(context_.store.name);
  if (stats.state == MirrorState::kWhole) {
    log::info("store", "map '{}' is whole", name);
    return;
  }
  next_log_ms_ = now_ms + kMirrorLogEveryMs;
  log::warning(
      "store", "map '{}' {}, so its queries fail within max-stale: {}", name,
      stats.state == MirrorState::kFull ? "has no room for its table" : "cannot load all rows",
      log::user_data(stats.cause, stats.cause.size()));
}

void MirrorLoader::log_left_out(const MirrorStats& stats) {
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < next_left_out_log_ms_) return;
  if (std::exchange(logged_left_out_, stats.left_out) >= stats.left_out) return;
  next_left_out_log_ms_ = now_ms + kMirrorLogEveryMs;
  log::warning("store", "map '{}' leaves {} rows out of its queries: {}",
               printable(context_.store.name), stats.left_out,
               log::user_data(stats.left_out_row, stats.left_out_row.size()));
}

}  // namespace cobnut::store
