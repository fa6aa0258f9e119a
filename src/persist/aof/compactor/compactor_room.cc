// The compactor on a disk that is short of space (G8 to G13 in compactor.h).
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "persist/aof/compactor/compactor.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kGainBytesMin = 64 << 10;   // less is not worth two walks and their new files
constexpr uint64_t kOverheadBytes = 32 << 10;  // the blocks of a compaction's new files
constexpr uint64_t kMarksRecordBytes = 48;     // without its bits
constexpr uint64_t kReclaimRoundsMax = 32;     // the room grows with each round
constexpr int64_t kSetbackPauseMsMax = 60'000;
constexpr int64_t kSetbackPatienceMs = 10'000;  // then any change is reason enough to try again

uint64_t above(uint64_t bytes, uint64_t limit) { return bytes - std::min(bytes, limit); }

// An eighth more covers the error of an estimate.
uint64_t room_needed_for(uint64_t copies) { return copies + copies / 8 + kOverheadBytes; }

// Whether a start reads all of this file, and not only its marked records.
bool is_replayed(const OlderFile& file, const Inventory& files) {
  return file.name.kind == FileHeader::Kind::kLog && file.name.number >= files.from;
}

}  // namespace

// ---- how much a compaction may write

// The last compaction has measured the ratio. It holds while the data are of a similar size.
uint64_t Compactor::estimate_living() const {
  const Sums::Logged now = server_.sums.logged(*server_.maps.table());
  const uint64_t base = server_.aof.base_entry_bytes.load();
  if (base == 0 || now.bytes / 2 > base || base / 2 > now.bytes) return now.bytes_in_new_log();
  const double growth = static_cast<double>(now.bytes) / static_cast<double>(base);
  return static_cast<uint64_t>(growth * static_cast<double>(server_.aof.base_bytes.load()));
}

// G8. `reserves`: the disk counts as low with less than so many reserves free.
void Compactor::decide_on_reserve(uint64_t reserves) {
  const DiskReading disk = writer_.read_disk();
  is_disk_low_ = disk.free < reserves * disk.reserve() + disk.drain_reserve();
  const uint64_t usable = above(disk.free + disk.drain.copied, disk.floor());
  spares_pops_ = disk.drain.pops <= usable && usable < room_needed_for(disk.drain.copy);
  began_entry_bytes_ = entry_bytes(server_);
  kept_free_ = std::min(disk.floor() * 3 / 2, disk.free / 2);
}

uint64_t Compactor::room() const {
  const uint64_t waiting = writer_.waiting();  // first, so that no byte is missed
  const DiskReading disk = writer_.read_disk();
  const bool uses_reserve = is_disk_low_ || is_awaited_.load() || server_.aof.failed.load();
  const uint64_t for_pops = spares_pops_ ? disk.floor() + disk.drain.pops : 0;
  return above(disk.free, waiting + std::max(uses_reserve ? kept_free_ : disk.reserve(), for_pops));
}

bool Compactor::has_room_for(uint64_t copies) {
  needed_ = room_needed_for(copies);
  return room() >= needed_;
}

uint64_t Compactor::bytes_of_marks(size_t files) const {
  const uint64_t keys = server_.sums.sizes().keys;
  return std::min<uint64_t>(files * server_.shards.size(), keys) * kMarksRecordBytes + keys / 2;
}

// The ballast counts the same whether it is held or not, so that the size does not waver.
void Compactor::fit_files_to_disk() {
  const DiskReading disk = writer_.last_disk_reading();
  const uint64_t bytes = file_bytes_for(std::max(disk.min_free, 2 * disk.ballast),
                                        disk.free + disk.held + disk.log_bytes,
                                        server_.shards.size() * kMarksRecordBytes);
  stream_.fit_file_bytes(std::min(bytes, LogStream::kFileBytes));
}

Compactor::FilesOnDisk Compactor::files_on_disk(const Survey& seen) const {
  Inventory files = writer_.inventory();
  std::vector<OlderFile> older = older_files(seen, files, seen.serial);
  for (OlderFile& file : older) {
    file.is_shared =
        is_shared_file(files.directory + "/" + file_name(file.name.number, file.name.kind));
  }
  std::ranges::stable_sort(older, {},
                           [&](const OlderFile& file) { return is_replayed(file, files); });
  return {std::move(files), std::move(older)};
}

// It also finds out how much room a refused compaction needs. REQUIRES: `seen` is a survey.
Compactor::RoomPlan Compactor::plan_for_room(const Survey& seen, bool reclaims) {
  constexpr uint64_t kPrecisionBytes = 4096;
  const FilesOnDisk files = files_on_disk(seen);
  uint64_t too_little = room();
  RoomPlan plan = plan_within(too_little, seen, files, reclaims);
  needed_ = room_needed_for(plan.copies);
  if (plan.refusal != Outcome::kNoRoom) return plan;

  const auto suffices = [&](uint64_t bytes) {
    return !plan_within(bytes, seen, files, reclaims).refusal;
  };
  uint64_t enough = too_little + room_needed_for(plan.copies + files.inventory.bytes());
  if (!suffices(enough)) {  // a backup holds the garbage, so only space for new writes helps
    needed_ = too_little + stream_.file_bytes();
    return plan;
  }
  while (enough - too_little > kPrecisionBytes) {
    const uint64_t middle = too_little + (enough - too_little) / 2;
    if (suffices(middle)) {
      enough = middle;
    } else {
      too_little = middle;
    }
  }
  needed_ = enough;
  return plan;
}

// Chooses as many files as `room` allows, or else a step.
Compactor::RoomPlan Compactor::plan_within(uint64_t room, const Survey& seen,
                                           const FilesOnDisk& files, bool reclaims) const {
  std::vector<OlderFile> older = files.older;
  RoomPlan plan{.copies = seen.unplaced + bytes_of_marks(older.size())};

  uint64_t shared_garbage = 0;
  for (const OlderFile& file : older)
    shared_garbage += file.is_shared ? above(file.bytes, file.living + file.changed) : 0;
  std::erase_if(older, [](const OlderFile& file) { return file.is_shared; });
  const uint64_t garbage = above(files.inventory.bytes(), seen.living);
  const uint64_t tolerated = reclaims ? seen.living / 16 : room_for_garbage(seen.living);
  uint64_t excess = above(garbage, tolerated);
  const DiskReading disk = writer_.last_disk_reading();
  if (is_disk_low_)
    excess = std::max(excess, above(2 * disk.reserve() + disk.drain_reserve(), disk.free));
  const uint64_t copies_max = above(room, kOverheadBytes) / 9 * 8;  // as room_needed_for()
  plan.chosen = choose_files(older, excess, stream_.file_bytes(), above(copies_max, plan.copies));
  uint64_t freed = 0;
  for (const OlderFile& file : older) {
    if (file.living != 0 && !plan.chosen.contains(file.name)) continue;
    freed += file.bytes;
    plan.copies += file.cost;
  }

  // A large collection is not copied for a few pops. But pops that wait get a copy in any case,
  // because its estimate may be far too high.
  const uint64_t effort = is_disk_low_ ? std::min(plan.copies, disk.drain_reserve()) : seen.living;
  const bool pays = !reclaims || writer_.holds_for_drain() ||
                    above(freed, plan.copies) >= std::max(kGainBytesMin, effort / 32);
  if (pays && room >= room_needed_for(plan.copies)) return plan;
  const bool has_garbage = garbage > tolerated + kGainBytesMin;
  plan.refusal = pays || has_garbage ? Outcome::kNoRoom : Outcome::kNothingToFree;
  if (garbage <= shared_garbage + tolerated + kGainBytesMin) return plan;
  const size_t worth =
      files_worth_steps(files.older, above(copies_max, bytes_of_marks(files.older.size())));
  // Clients that are still served keep half of the room, if that leaves enough for a step.
  std::optional<RoomPlan> step =
      is_disk_low_ ? std::nullopt : plan_step(seen, files, worth, copies_max / 2);
  if (!step) step = plan_step(seen, files, worth, copies_max);
  return step.value_or(plan);
}

// G11. Nothing: no step gets any further. REQUIRES: `seen` is a survey.
std::optional<Compactor::RoomPlan> Compactor::plan_step(const Survey& seen,
                                                        const FilesOnDisk& files, size_t files_max,
                                                        uint64_t copies_max) const {
  const std::vector<OlderFile>& older = files.older;
  uint64_t homeless = seen.unplaced;  // bytes of the values that have no location
  for (const OlderFile& file : older) homeless = above(homeless, file.changed);
  const uint64_t overhead = homeless + bytes_of_marks(older.size());
  if (overhead > copies_max) return std::nullopt;
  CompactionStep step =
      choose_step(std::span(older).first(std::min(files_max, older.size())), copies_max - overhead);
  const bool gains = step.freed >= step.cost + overhead + kGainBytesMin;
  if (step.placed == 0 && !gains) return std::nullopt;

  const auto first_left =
      std::find_if(older.begin() + static_cast<ptrdiff_t>(step.passed), older.end(),
                   [&](const OlderFile& file) { return is_replayed(file, files.inventory); });
  const uint32_t from =
      first_left == older.end() ? seen.serial : files.inventory.all().at(first_left->name).serial;
  return RoomPlan{
      .chosen = std::move(step.chosen), .copies = overhead + step.cost, .step_from = from};
}

// ---- getting space back

// G9. Each round frees more than it copies, so the next one has more room. A step may free no more,
// but it passes at least one file.
Compactor::Outcome Compactor::reclaim(bool has_freed) {
  const bool was_low = writer_.read_disk().is_low();
  const uint64_t rounds_max = kReclaimRoundsMax + server_.aof.files.load();
  writer_.set_reclaiming(was_low);
  Outcome outcome = Outcome::kEnded;
  for (uint64_t round = 0; round < rounds_max && outcome == Outcome::kEnded; round++) {
    decide_on_reserve(was_low && (round == 0 || is_disk_low_) ? 2 : 1);
    const uint64_t before = server_.aof.bytes.load();
    outcome = generational_compaction(true);
    const bool has_stepped = outcome == Outcome::kStepped;
    if (has_stepped) outcome = Outcome::kEnded;
    has_freed |= outcome == Outcome::kEnded;
    if (!has_stepped && server_.aof.bytes.load() >= before) break;
  }
  writer_.set_reclaiming(false);
  const bool is_enough = outcome == Outcome::kNothingToFree ||
                         (outcome == Outcome::kNoRoom && !writer_.read_disk().is_low());
  return has_freed && is_enough ? Outcome::kEnded : outcome;
}

// G10
void Compactor::give_space_back(Outcome outcome) {
  if (!writer_.is_whole()) return writer_.give_up_copies();
  if (outcome != Outcome::kOutOfRoom) return;
  if (!trusts_locations()) return writer_.give_up_copies();
  if (reclaim() == Outcome::kAborted) trusted_incarnation_.store(kNoIncarnation);
}

// ---- the next attempt

void Compactor::note_shortage(bool was_asked) {
  shortages_.fetch_add(1);
  // Only a full compaction can give the log the keys of these maps.
  if (!server_.maps.table()->refilled().empty()) trusted_incarnation_.store(kNoIncarnation);
  const std::optional<Setback> last = setback();
  const bool is_news = needed_ > 2 * logged_needed_ || needed_ < logged_needed_ * 3 / 4;
  if (last && last->has_failed && !was_asked && !is_news) return;
  logged_needed_ = needed_;
  const DiskReading disk = writer_.read_disk();
  log::warning("aof",
               "the compaction is given up, since the disk lacks room for it; delete keys, add "
               "space or lower min-free-disk needed=%llu room=%llu free=%llu reserve=%llu",
               static_cast<unsigned long long>(needed_), static_cast<unsigned long long>(room()),
               static_cast<unsigned long long>(disk.free),
               static_cast<unsigned long long>(disk.reserve()));
}

void Compactor::note_setback(Outcome outcome, bool was_asked, int64_t took_ms) {
  const DiskReading disk = writer_.read_disk();
  const bool has_failed = lacks_room(outcome);
  if (has_failed && was_asked && trusts_locations()) return;  // nothing needs another attempt
  std::optional<Setback> next;
  if (has_failed || (disk.is_low() && outcome != Outcome::kAborted)) {
    next = Setback{.has_failed = has_failed,
                   .was_low = disk.is_low() && is_disk_low_,
                   .until_ms = monotonic_clock_ms() + std::min(4 * took_ms, kSetbackPauseMsMax),
                   .free = disk.free,
                   .entry_bytes = began_entry_bytes_,
                   .changes = changes()};
  }
  const MutexLock lock(mutex_);
  setback_ = next;
}

std::optional<Compactor::Setback> Compactor::setback() const {
  const MutexLock lock(mutex_);
  return setback_;
}

// An attempt walks over all keys and begins a file. So it waits until it has a better chance.
bool Compactor::is_over(const Setback& setback, const DiskReading& disk) const {
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < setback.until_ms) return false;
  if (disk.is_low() != setback.was_low) return true;
  const uint64_t usable = setback.was_low ? setback.free : above(setback.free, disk.reserve());
  if (disk.free >= setback.free + std::max(usable / 8, kGainBytesMin)) return true;
  const uint64_t step = std::min(setback.entry_bytes / 16, disk.reserve() / 8);
  if (entry_bytes(server_) + step < setback.entry_bytes) return true;
  // Somebody may have deleted a backup, which frees no space by itself.
  if (setback.has_failed && now_ms >= setback.until_ms + kSetbackPauseMsMax)
    return disk.allowed() >= (changes() == setback.changes ? DiskUse::kChange : DiskUse::kPop);
  return now_ms >= setback.until_ms + kSetbackPatienceMs && changes() != setback.changes &&
         disk.allowed() >= DiskUse::kPop;
}

// Nothing: the disk has no say, and the growth of the log decides.
std::optional<bool> Compactor::is_due_for_room() {
  if (server_.aof.holds_writers()) return true;
  const DiskReading disk = writer_.last_disk_reading();
  if (const std::optional<Setback> last = setback()) {
    if (!is_over(*last, disk)) return false;
    if (last->has_failed) return true;
    const MutexLock lock(mutex_);
    setback_.reset();
  }
  if (disk.is_low()) return server_.aof.bytes.load() > kGainBytesMin;
  if (is_due_for_snapshot()) return true;
  return std::nullopt;
}

// G12. The rounds leave half as much garbage as it takes to begin them, so they do not repeat.
bool Compactor::is_due_for_snapshot() {
  if (!server_.aof.snapshot_lacked_room.exchange(false)) return false;
  const uint64_t living = estimate_living();
  if (above(server_.aof.bytes.load(), living) < std::max(living / 8, 2 * kGainBytesMin))
    return false;
  reclaims_next_.store(true);
  return true;
}

// Whether the log needs a compaction, and will soon leave no room to copy its live data. It needs
// one for its garbage, or for its growth: values that have grown side by side can later be copied
// only all at once. They go on growing during that copy, so it begins with much more room.
bool Compactor::is_last_chance() const {
  const DiskReading disk = writer_.last_disk_reading();
  const uint64_t bytes = server_.aof.bytes.load(), spare = above(disk.free, disk.reserve());
  if (spare >= bytes * 3) return false;
  const uint64_t living = estimate_living();
  const uint64_t worth = std::max(living / 4, kGainBytesMin);
  if (spare >= bytes * 2) return above(bytes, server_.aof.base_bytes.load()) >= worth;
  return spare < std::min(bytes, living) * 3 / 2 && above(bytes, living) >= worth;
}

}  // namespace cobnut::aof
