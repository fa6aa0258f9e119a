#include "persist/aof/compactor/room_planner.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/numbers.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kGainBytesMin = 64 << 10;   // a smaller gain is not worth a compaction
constexpr uint64_t kOverheadBytes = 32 << 10;  // disk space that a compaction's new files take
constexpr uint64_t kMarksRecordBytes = 48;     // the header of one bitmap of live AOF records
constexpr int64_t kSetbackPauseMsMax = 60'000;
constexpr int64_t kSetbackPatienceMs = 10'000;  // after this wait, any write triggers a retry

// Returns the disk space for copying `copies` bytes. It adds an eighth, as `copies` is an estimate.
uint64_t room_needed_for(uint64_t copies) { return copies + copies / 8 + kOverheadBytes; }

// Returns true if a restart replays all of this file, and not only the records marked as live.
bool is_replayed(const OlderFile& file, const Inventory& files) {
  return file.name.kind == FileHeader::Kind::kLog && file.name.number >= files.from;
}

uint64_t bytes_of_marks(const SurveyedLog& log, size_t files) {
  return std::min(files * log.shards, log.keys) * kMarksRecordBytes + log.keys / 2;
}

// Whether all chosen files are in `log.older`, and no backup has a hard link to one of them.
bool chooses_only_unshared(const RoomPlan& plan, const SurveyedLog& log) {
  const auto chosen = std::ranges::count_if(log.older, [&](const OlderFile& file) {
    return !file.is_shared && plan.chosen.contains(file.name);
  });
  return std::cmp_equal(chosen, plan.chosen.size());
}

void check_room_plan(const RoomPlan& plan, const SurveyedLog& log, uint64_t room) {
  ASSERT(plan.refusal ? plan.step_from == 0 : plan.copies <= room);
  DEBUG_ASSERT(plan.step_from <= log.serial);
  DEBUG_ASSERT(chooses_only_unshared(plan, log));
}

}  // namespace

void RoomPlanner::check_invariants() const {
  // is_disk_low_ lets a compaction go below min-free-disk, so the disk must be nearly full (G8).
  ASSERT(!is_disk_low_ ||
         decided_on_.free < 2 * decided_on_.reserve() + decided_on_.drain_reserve());
  ASSERT(logged_needed_ == 0 || needed_ != 0);  // a shortage is logged only after needed_ is set
}

// ---- how much a compaction may write

void RoomPlanner::decide_on_reserve(const DiskReading& disk, uint64_t reserves,
                                    uint64_t entry_bytes) {
  ASSERT(reserves == 1 || reserves == 2);
  decided_on_ = disk;
  decided_entry_bytes_ = entry_bytes;
  is_disk_low_ = disk.free < reserves * disk.reserve() + disk.drain_reserve();
  check_invariants();
}

void RoomPlanner::stay_out_of_reserve() {
  is_disk_low_ = false;
  check_invariants();
}

// Returns the bytes that a compaction must leave free even when it may go below min-free-disk.
uint64_t RoomPlanner::kept_free() const {
  return std::min(decided_on_.floor() * 3 / 2, decided_on_.free / 2);
}

// Returns true if the compaction must leave the disk space that clients need to empty all large
// collections with commands like LPOP (G13). That is so if the AOF records of those commands fit on
// the disk, but a copy of the collections does not.
bool RoomPlanner::spares_pops() const {
  const DrainNeed& drain = decided_on_.drain;
  const uint64_t usable = beyond(decided_on_.free + drain.copied, decided_on_.floor());
  return drain.pops > 0 && drain.pops <= usable && usable < room_needed_for(drain.copy);
}

uint64_t RoomPlanner::room(const DiskReading& disk, uint64_t waiting, bool is_urgent) const {
  const uint64_t left = is_disk_low_ || is_urgent ? kept_free() : disk.reserve();
  const uint64_t for_pops = spares_pops() ? disk.floor() + disk.drain.pops : 0;
  return beyond(disk.free, waiting + std::max(left, for_pops));
}

bool RoomPlanner::fits(uint64_t copies, uint64_t room) {
  needed_ = room_needed_for(copies);
  check_invariants();
  return room >= needed_;
}

// The AOF file size must not change when the ballast (disk space preallocated for emergencies) is
// released. So it depends on `free + held`, which includes the ballast either way.
uint64_t file_bytes_on(const DiskReading& disk, uint64_t shards) {
  return file_bytes_for(std::max(disk.min_free, 2 * disk.ballast),
                        disk.free + disk.held + disk.log_bytes, shards * kMarksRecordBytes);
}

// ---- what a compaction copies

void SurveyedLog::sort_for_steps() {
  std::ranges::stable_sort(older, {},
                           [&](const OlderFile& file) { return is_replayed(file, inventory); });
}

RoomPlan RoomPlanner::plan(const SurveyedLog& log, const DiskReading& disk, uint64_t room,
                           Goal goal) {
  RoomPlan plan = plan_within(log, disk, room, goal);
  needed_ = plan.refusal == RoomPlan::Refusal::kNoRoom
                ? least_room(log, disk, room, plan.copies, goal)
                : room_needed_for(plan.copies);
  check_room_plan(plan, log, room);
  check_invariants();
  return plan;
}

// Finds by binary search how much disk space a compaction needs, given that `too_little` failed.
uint64_t RoomPlanner::least_room(const SurveyedLog& log, const DiskReading& disk,
                                 uint64_t too_little, uint64_t copies, Goal goal) const {
  constexpr uint64_t kPrecisionBytes = 4096;
  const auto suffices = [&](uint64_t room) { return !plan_within(log, disk, room, goal).refusal; };
  uint64_t enough = too_little + room_needed_for(copies + log.inventory.bytes());
  // If backups hard-link the files, deleting them frees nothing, so no amount of space suffices.
  // The result is then only nominal: the space that failed, plus one file.
  if (!suffices(enough)) return too_little + log.file_bytes;
  while (enough - too_little > kPrecisionBytes) {
    const uint64_t middle = too_little + (enough - too_little) / 2;
    if (suffices(middle)) {
      enough = middle;
    } else {
      too_little = middle;
    }
  }
  return enough;
}

// Chooses the AOF files to delete. Their live values must be copied first, and those copies must
// fit into `room` bytes. If no such plan works, tries a partial compaction (see plan_step()).
RoomPlan RoomPlanner::plan_within(const SurveyedLog& log, const DiskReading& disk, uint64_t room,
                                  Goal goal) const {
  std::vector<OlderFile> older = log.older;
  RoomPlan plan{.copies = log.unplaced + bytes_of_marks(log, older.size())};

  uint64_t shared_garbage = 0;
  for (const OlderFile& file : older)
    shared_garbage += file.is_shared ? beyond(file.bytes, file.living + file.changed) : 0;
  std::erase_if(older, [](const OlderFile& file) { return file.is_shared; });
  const uint64_t garbage = beyond(log.inventory.bytes(), log.living);
  const uint64_t tolerated = goal.reclaims ? log.living / 16 : log.tolerated_garbage;
  uint64_t excess = beyond(garbage, tolerated);
  if (is_disk_low_)
    excess = std::max(excess, beyond(2 * disk.reserve() + disk.drain_reserve(), disk.free));
  const uint64_t copies_max = beyond(room, kOverheadBytes) / 9 * 8;  // inverts room_needed_for()
  plan.chosen = choose_files(older, excess, log.file_bytes, beyond(copies_max, plan.copies));
  uint64_t freed = 0;
  for (const OlderFile& file : older) {
    if (file.living != 0 && !plan.chosen.contains(file.name)) continue;
    freed += file.bytes;
    plan.copies += file.cost;
  }

  // A compaction that runs to free space must free clearly more than it copies. For example, a few
  // LPOPs do not justify copying a huge list. The test is skipped while all writes wait for the
  // compaction (pops_wait), since an overestimate in plan.copies must not leave them without space.
  const uint64_t effort = is_disk_low_ ? std::min(plan.copies, disk.drain_reserve()) : log.living;
  const bool pays = !goal.reclaims || goal.pops_wait ||
                    beyond(freed, plan.copies) >= std::max(kGainBytesMin, effort / 32);
  if (pays && room >= room_needed_for(plan.copies)) return plan;
  const bool has_garbage = garbage > tolerated + kGainBytesMin;
  plan.refusal =
      pays || has_garbage ? RoomPlan::Refusal::kNoRoom : RoomPlan::Refusal::kNothingToFree;
  if (garbage <= shared_garbage + tolerated + kGainBytesMin) return plan;
  const size_t worth =
      files_worth_steps(log.older, beyond(copies_max, bytes_of_marks(log, log.older.size())));
  // Unless the disk is low, clients are still writing. So first try to use only half of the space.
  std::optional<RoomPlan> step =
      is_disk_low_ ? std::nullopt : plan_step(log, worth, copies_max / 2);
  if (!step) step = plan_step(log, worth, copies_max);
  return step.value_or(plan);
}

std::optional<RoomPlan> plan_step(const SurveyedLog& log, size_t files_max, uint64_t copies_max) {
  const std::vector<OlderFile>& older = log.older;
  uint64_t homeless = log.unplaced;  // bytes of the values with no known record in the AOF
  for (const OlderFile& file : older) homeless = beyond(homeless, file.changed);
  const uint64_t overhead = homeless + bytes_of_marks(log, older.size());
  if (overhead > copies_max) return std::nullopt;
  CompactionStep step =
      choose_step(std::span(older).first(std::min(files_max, older.size())), copies_max - overhead);
  const bool gains = step.freed >= step.cost + overhead + kGainBytesMin;
  if (step.placed == 0 && !gains) return std::nullopt;

  const auto first_left =
      std::find_if(older.begin() + static_cast<ptrdiff_t>(step.passed), older.end(),
                   [&](const OlderFile& file) { return is_replayed(file, log.inventory); });
  const uint32_t from =
      first_left == older.end() ? log.serial : log.inventory.all().at(first_left->name).serial;
  return RoomPlan{
      .chosen = std::move(step.chosen), .copies = overhead + step.cost, .step_from = from};
}

// ---- the next attempt

bool RoomPlanner::note_shortage(bool was_asked) {
  const std::optional<Setback> last = setback();
  const bool is_news = needed_ > 2 * logged_needed_ || needed_ < logged_needed_ * 3 / 4;
  if (last && last->has_failed && !was_asked && !is_news) return false;
  logged_needed_ = needed_;
  check_invariants();
  return true;
}

void RoomPlanner::note_attempt(const Attempt& attempt, const Conditions& now) {
  const DiskReading& disk = now.disk;
  if (!attempt.lacked_room && (!disk.is_low() || attempt.was_aborted)) return forget_setback();
  const MutexLock lock(mutex_);
  setback_ = Setback{.has_failed = attempt.lacked_room,
                     .was_low = disk.is_low() && is_disk_low_,
                     .until_ms = now.time_ms + std::min(4 * attempt.took_ms, kSetbackPauseMsMax),
                     .free = disk.free,
                     .entry_bytes = decided_entry_bytes_,
                     .changes = now.changes};
}

std::optional<RoomPlanner::Setback> RoomPlanner::setback() const {
  const MutexLock lock(mutex_);
  return setback_;
}

void RoomPlanner::forget_setback() {
  const MutexLock lock(mutex_);
  setback_.reset();
}

std::optional<bool> RoomPlanner::is_retry_due(const Conditions& now, uint64_t entry_bytes) {
  const MutexLock lock(mutex_);
  if (!setback_) return std::nullopt;
  if (!setback_->is_over(now, entry_bytes)) return false;
  if (setback_->has_failed) return true;
  setback_.reset();
  return std::nullopt;
}

// Whether enough has changed to retry a compaction that lacked disk space. A retry scans all keys.
bool RoomPlanner::Setback::is_over(const Conditions& now, uint64_t entry_bytes_now) const {
  const DiskReading& disk = now.disk;
  if (now.time_ms < until_ms) return false;
  if (disk.is_low() != was_low) return true;
  const uint64_t usable = was_low ? free : beyond(free, disk.reserve());
  if (disk.free >= free + std::max(usable / 8, kGainBytesMin)) return true;
  const uint64_t step = std::min(entry_bytes / 16, disk.reserve() / 8);
  if (entry_bytes_now + step < entry_bytes) return true;
  // Also retry after a long pause. Deleting a backup that hard-links AOF files leaves the free
  // space unchanged, so the checks above miss it. Yet a compaction can now free those files.
  if (has_failed && now.time_ms >= until_ms + kSetbackPauseMsMax)
    return disk.allowed() >= (now.changes == changes ? DiskUse::kChange : DiskUse::kPop);
  return now.time_ms >= until_ms + kSetbackPatienceMs && now.changes != changes &&
         disk.allowed() >= DiskUse::kPop;
}

// ---- whether the disk calls for a compaction

bool is_worth_reclaiming(uint64_t bytes) { return bytes > kGainBytesMin; }

// The garbage must be at least 1/8 of the live data. A compaction reduces the garbage to 1/16 of
// the live data, so one compaction does not trigger the next.
bool is_worth_reclaiming_for_snapshot(uint64_t bytes, uint64_t living) {
  return beyond(bytes, living) >= std::max(living / 8, 2 * kGainBytesMin);
}

bool has_ample_room(const DiskReading& disk, uint64_t bytes) {
  return beyond(disk.free, disk.reserve()) >= bytes * 3;
}

// Returns true in two cases. First, the AOF has grown, and the spare disk space is down to 2 to 3
// times its size. A later compaction might not fit, since it must copy all growing values of a file
// at once. Second, there is much garbage, and the spare space is below 1.5 times the live data.
bool is_last_chance(const DiskReading& disk, uint64_t bytes, uint64_t living, uint64_t base_bytes) {
  if (has_ample_room(disk, bytes)) return false;
  const uint64_t spare = beyond(disk.free, disk.reserve());
  const uint64_t worth = std::max(living / 4, kGainBytesMin);
  if (spare >= bytes * 2) return beyond(bytes, base_bytes) >= worth;
  return spare < std::min(bytes, living) * 3 / 2 && beyond(bytes, living) >= worth;
}

}  // namespace cobnut::aof
