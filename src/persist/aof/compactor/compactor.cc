// Decides when to compact the AOF. compactor_run.cc carries out the compaction.
#include "persist/aof/compactor/compactor.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::aof {

uint64_t entry_bytes(const Server& server) {
  return server.sums.logged(*server.maps.table()).bytes;
}

Compactor::Compactor(Server& server, ChangeFeed& feed, LogWriter& writer,
                     std::function<void()> on_end)
    : server_(server),
      feed_(feed),
      stream_(feed.stream()),
      writer_(writer),
      on_end_(std::move(on_end)) {}

Status Compactor::start() {
  if (worker_.is_running()) return Ok{};
  return worker_.start(
      "log-collector", [this] { run(); }, ThreadKind::kCompaction);
}

void Compactor::end() { worker_.stop(); }

uint64_t Compactor::begin(Kind kind) {
  uint64_t request = 0;
  {
    const MutexLock lock(mutex_);
    request = ++requests_;
    cancelled_.store(false);
    wanted_ = true;
    wants_full_ |= kind == Kind::kFull;
    server_.aof.compaction_scheduled.store(true);
    check_requests();
  }
  worker_.wake();
  return request;
}

void Compactor::begin_step(uint64_t bytes) {
  asked_step_bytes_.store(bytes);
  begin(Kind::kGenerational);
}

void Compactor::cancel() {
  const MutexLock lock(mutex_);
  cancelled_.store(true);
  wanted_ = false;
  planner_.forget_setback();
  server_.aof.compaction_scheduled.store(false);
  check_requests();
}

void Compactor::check_requests() const {
  ASSERT_OP(served_.load(), <=, requests_);
  ASSERT(requests_ > 0 || !(wanted_ || wants_full_));  // no compaction runs without a request
}

// REQUIRES: the compactor's thread calls it between two compactions.
void Compactor::check_invariants() const {
  // The number of a .kept file is never reused.
  DEBUG_ASSERT(kept_serials_.empty() || kept_serials_.rbegin()->first < next_kept_);
  DEBUG_ASSERT(!seen_ || seen_->fresh.empty() || seen_->fresh.rbegin()->number < next_kept_);
  const MutexLock lock(mutex_);
  ASSERT(obstacle_.empty());  // only a running compaction can be stuck on a disk read (G7)
  check_requests();
}

// ---- when a compaction is due

void Compactor::set_limits(const Options& options) {
  least_bytes_.store(options.auto_aof_rewrite_min_size);
  percent_.store(static_cast<uint64_t>(options.auto_aof_rewrite_percentage));
}

void Compactor::resume_after(uint64_t bytes, bool has_locations) {
  // Make the loaded AOF count as new writes. is_due() computes changes() - changes_seen_, so
  // storing -bytes (modulo 2^64) adds `bytes` to that difference.
  changes_seen_.store(0 - bytes);
  if (has_locations) trusted_incarnation_.store(0);
}

// Returns the bytes written to the AOF since startup, except those that compactions have written.
uint64_t Compactor::changes() const {
  // Read `copied` first. Both counters grow, so a later reading could exceed `written`.
  const uint64_t copied = server_.aof.copied.load();
  return server_.aof.written.load() - copied;
}

// A compaction leaves some garbage, so the AOF's size alone is no trigger. Clients must also have
// written enough since the last compaction.
bool Compactor::is_due() {
  // Writes since the last compaction must make up at least this share of the AOF. The share is
  // scaled down if auto-aof-rewrite-percentage is below 100.
  constexpr double kNewerLeast = 0.16;
  if (const std::optional<bool> due = is_due_for_room()) return *due;
  const uint64_t bytes = server_.aof.bytes.load(), base = server_.aof.base_bytes.load();
  const uint64_t percent = percent_.load();
  if (percent == 0) return false;
  const bool has_grown = bytes >= least_bytes_.load() && bytes > base &&
                         (bytes - base) / std::max<uint64_t>(base / 100, 1) >= percent;
  if (!has_grown && !is_last_chance()) return false;
  const auto newer = static_cast<int64_t>(changes() - changes_seen_.load());
  const double share = kNewerLeast * static_cast<double>(std::min<uint64_t>(percent, 100)) / 100;
  return static_cast<double>(newer) >= share * static_cast<double>(bytes);
}

// Returns whether low disk space demands or forbids a compaction, or nullopt if it does neither.
std::optional<bool> Compactor::is_due_for_room() {
  AppendOnlyLogState& aof = server_.aof;
  if (aof.holds_writers()) return true;
  const DiskReading disk = writer_.last_disk_reading();
  if (planner_.has_setback()) {  // checked first, because entry_bytes() reads all shards
    const std::optional<bool> due =
        planner_.is_retry_due({disk, monotonic_clock_ms(), changes()}, entry_bytes(server_));
    if (due) return due;
  }
  if (disk.is_low()) return is_worth_reclaiming(aof.bytes.load());
  if (!aof.snapshot_lacked_room.exchange(false) ||
      !is_worth_reclaiming_for_snapshot(aof.bytes.load(), estimate_living()))
    return std::nullopt;
  reclaims_next_.store(true);
  return true;
}

bool Compactor::is_last_chance() const {
  const DiskReading disk = writer_.last_disk_reading();
  const uint64_t bytes = server_.aof.bytes.load();
  if (has_ample_room(disk, bytes)) return false;  // avoids the costly estimate_living()
  return aof::is_last_chance(disk, bytes, estimate_living(), server_.aof.base_bytes.load());
}

// ---- the measurements that the planner works from

// Estimates the AOF's live bytes. It scales the last compaction's count by how much the data in
// memory have grown since. If they have more than doubled or halved, it ignores that count.
uint64_t Compactor::estimate_living() const {
  const Sums::Logged now = server_.sums.logged(*server_.maps.table());
  const uint64_t base = server_.aof.base_entry_bytes.load();
  if (base == 0 || now.bytes / 2 > base || base / 2 > now.bytes) return now.bytes_in_new_log();
  const double growth = static_cast<double>(now.bytes) / static_cast<double>(base);
  return static_cast<uint64_t>(growth * static_cast<double>(server_.aof.base_bytes.load()));
}

void Compactor::decide_on_reserve(uint64_t reserves) {
  const DiskReading disk = writer_.read_disk();
  planner_.decide_on_reserve(disk, reserves, entry_bytes(server_));
}

uint64_t Compactor::room() const {
  // Read the queued bytes first. Otherwise bytes written between the two reads count in neither.
  const uint64_t waiting = writer_.waiting();
  const DiskReading disk = writer_.read_disk();
  return planner_.room(disk, waiting, is_awaited_.load() || server_.aof.failed.load());
}

void Compactor::fit_files_to_disk() {
  const uint64_t bytes = file_bytes_on(writer_.last_disk_reading(), server_.shards.size());
  stream_.fit_file_bytes(std::min(bytes, LogStream::kFileBytes));
}

// REQUIRES: `seen` comes from survey().
SurveyedLog Compactor::surveyed_log(const Survey& seen) const {
  SurveyedLog log;
  log.inventory = writer_.inventory();
  log.older = older_files(seen, log.inventory, seen.serial);
  for (OlderFile& file : log.older) {
    file.is_shared =
        is_shared_file(log.inventory.directory + "/" + file_name(file.name.number, file.name.kind));
  }
  log.sort_for_steps();
  log.serial = seen.serial;
  log.living = seen.living;
  log.unplaced = seen.unplaced;
  log.tolerated_garbage = room_for_garbage(seen.living);
  log.file_bytes = stream_.file_bytes();
  log.keys = server_.sums.sizes().keys;
  log.shards = server_.shards.size();
  return log;
}

// ---- the thread

void Compactor::run() {
  AppendOnlyLogState& aof = server_.aof;
  uint64_t request = 0;
  bool is_full = false;
  const auto take_request = [&] {
    const MutexLock lock(mutex_);
    if (!std::exchange(wanted_, false)) return false;
    is_full = std::exchange(wants_full_, false);
    request = requests_;
    aof.compaction_runs.store(true);
    aof.compaction_scheduled.store(false);
    check_requests();
    return true;
  };
  while (worker_.wait_for_work(take_request)) {
    compact(is_full, request);
    check_invariants();
    aof.compaction_runs.store(false);
  }
}

// `was_asked` says that somebody has requested a full compaction.
void Compactor::compact(bool was_asked, uint64_t request) {
  AppendOnlyLogState& aof = server_.aof;
  const int64_t began_ms = monotonic_clock_ms();
  aof.compaction_began_s.store(wall_clock_ms() / 1000);
  aof.copied_before.store(aof.copied.load());
  const int64_t hold_ms = aof.holds_since_ms.load();
  decide_on_reserve(1);
  const bool is_full = was_asked || !trusts_locations();
  const uint64_t step_bytes = asked_step_bytes_.exchange(0);
  const bool reclaims = reclaims_next_.exchange(false) || planner_.is_disk_low();
  Outcome outcome = is_full           ? full_compaction()
                    : step_bytes != 0 ? single_step(step_bytes)
                    : reclaims        ? reclaim()
                                      : generational_compaction(false);
  if (outcome == Outcome::kStepped) outcome = reclaim(true);
  previous_began_ms_ = began_ms;
  note_outcome(outcome, request);
  const bool lacked_room = outcome == Outcome::kNoRoom || outcome == Outcome::kOutOfRoom;
  if (lacked_room) {
    note_shortage(was_asked);
    give_space_back(outcome);
  }
  if (!was_asked) writer_.give_up_hold(hold_ms);
  const int64_t took_ms = monotonic_clock_ms() - began_ms;
  aof.compaction_took_s.store(took_ms / 1000);
  const DiskReading disk = writer_.read_disk();
  // note_attempt() schedules a retry after a lack of disk space. A requested full rewrite, such as
  // BGREWRITEAOF, is not retried if compactions that copy only some keys are still possible.
  if (!(lacked_room && was_asked && trusts_locations())) {
    planner_.note_attempt({lacked_room, outcome == Outcome::kAborted, took_ms},
                          {disk, monotonic_clock_ms(), changes()});
  }
  if (outcome == Outcome::kEnded) log_end(is_full, took_ms);
  if (outcome != Outcome::kAborted && !worker_.is_stopping()) on_end_();
}

std::string Compactor::obstacle() {
  const MutexLock lock(mutex_);
  return obstacle_;
}

// Publishes `obstacle`, the error for a value that the compaction cannot read from the disk tier.
// Unless it is empty, this function then sleeps, and the caller retries the read (G7).
void Compactor::note_obstacle(const std::string& obstacle) {
  constexpr std::chrono::milliseconds kRetryAfter{500};
  if (obstacle != this->obstacle()) {
    if (!obstacle.empty())
      log::warning("aof", "the compaction cannot continue, so the AOF grows: {}", obstacle);
    server_.aof.compaction_ok.store(obstacle.empty());
  }
  MutexLock lock(mutex_);
  obstacle_ = obstacle;
  lock.unlock();
  if (obstacle.empty() || stopped()) return;
  // Unpause the clients that wait for this compaction, so that they can delete the unreadable key.
  if (writer_.holds_for_drain()) writer_.give_up_hold(server_.aof.holds_since_ms.load());
  worker_.wait_for(kRetryAfter);
}

void Compactor::note_outcome(Outcome outcome, uint64_t request) {
  AppendOnlyLogState& aof = server_.aof;
  if (outcome == Outcome::kNothingToFree) return;
  if (outcome == Outcome::kEnded || !stopped()) aof.compaction_ok.store(outcome == Outcome::kEnded);
  may_keep_ = outcome != Outcome::kKeptFilesFailed;
  if (outcome == Outcome::kAborted) {
    trusted_incarnation_.store(kNoIncarnation);
    const MutexLock lock(mutex_);
    wanted_ |= !stopped();
  }
  if (outcome != Outcome::kEnded) return;
  hurries_.store(false);
  served_.store(request);
  aof.compactions.fetch_add(1);
}

void Compactor::note_shortage(bool was_asked) {
  shortages_.fetch_add(1);
  // refilled() lists the maps (key prefixes) whose persistence was turned back on. The AOF still
  // lacks their keys, so the retry must be a full compaction. kNoIncarnation forces that.
  if (!server_.maps.table()->refilled().empty()) trusted_incarnation_.store(kNoIncarnation);
  if (!planner_.note_shortage(was_asked)) return;
  const DiskReading disk = writer_.read_disk();
  log::warning("aof",
               "the compaction is given up, since the disk lacks room for it; delete keys, add "
               "space or lower min-free-disk needed={} room={} free={} reserve={}",
               planner_.needed(), room(), disk.free, disk.reserve());
}

void Compactor::log_end(bool was_full, int64_t took_ms) const {
  const AppendOnlyLogState& aof = server_.aof;
  const auto copied = static_cast<unsigned long long>(aof.copied.load() - aof.copied_before.load());
  if (was_full) {
    log::info("aof", "the AOF is rewritten bytes={} ms={}", copied, took_ms);
  } else {
    log::info("aof", "the AOF is compacted bytes={} living={} copied={} ms={}", aof.bytes.load(),
              aof.base_bytes.load(), copied, took_ms);
  }
}

}  // namespace cobnut::aof
