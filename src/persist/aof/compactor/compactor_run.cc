// Carries out one compaction. compactor.cc decides when.
#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/yield.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/compactor/compaction_pace.h"
#include "persist/aof/compactor/compactor.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kWaitingMost = 8 << 20;  // a compaction sleeps while more bytes are unwritten
constexpr uint64_t kWaitingMostWhenLate = 32 << 20;
constexpr size_t kClosedFilesMost = 2;  // a compaction sleeps while more files await their fsync
constexpr uint64_t kLeastBytesPerMs = (16 << 20) / 1000;
constexpr std::chrono::milliseconds kPollInterval{1};
constexpr LogLocation::Area kAllAreas[] = {LogLocation::Area::kStream, LogLocation::Area::kYoung,
                                           LogLocation::Area::kOld};

FileHeader::Kind kind_of_files_in(LogLocation::Area area) {
  return area == LogLocation::Area::kStream ? FileHeader::Kind::kLog : FileHeader::Kind::kKept;
}

// Returns the name by which the keys' AOF pointers (LogLocations) know this file. They identify a
// .log file by its in-memory serial number, which can differ from the number in its name on disk.
FileName as_in_locations(FileName name, const Inventory::File& file) {
  return {name.kind, name.kind == FileHeader::Kind::kLog ? file.serial : name.number};
}

// Adds to `files` the AOF files whose records are so old that they must be copied now. A key stores
// only the low bits of its record's sequence number, and those bits would soon wrap around.
void note_far_behind(const LogLocations& locations, std::set<FileName>& files) {
  for (const LogLocation::Area area : kAllAreas) {
    for (const LogLocations::Run& run : locations.runs(area)) {
      if (locations.next(area) - run.first < LogLocation::kNumbers / 2) break;
      files.insert({kind_of_files_in(area), run.file});
    }
  }
}

std::set<FileName> names_of(const Inventory& files) {
  std::set<FileName> names;
  for (const auto& [name, file] : files.all()) names.insert(name);
  return names;
}

// Appends the bitmaps of live records to the AOF. Returns the first file that got one, or 0.
uint32_t append_marks_of(LiveRecords& live_records, LogStream& stream) {
  uint32_t first = 0;
  live_records.write_marks([&](Bytes records) {
    uint32_t serial = 0;
    stream.append(records, wall_clock_ms(), FrameHeader::kCompactor, 0, &serial);
    if (first == 0) first = serial;
  });
  return first;
}

}  // namespace

// Throttles the compaction (G5), and stops it when the disk lacks space for its copies (G8).
class Compactor::Pace {
 public:
  // The compaction expects to copy `planned` bytes. Pass nullopt if it only counts live data.
  Pace(Compactor& compactor, std::optional<uint64_t> planned)
      : compactor_(compactor),
        planned_(planned),
        began_ms_(monotonic_clock_ms()),
        appended_(compactor.stream_.appended()),
        log_bytes_(compactor.server_.aof.bytes.load() + compactor.writer_.waiting()) {
    if (planned) compactor.writer_.drain_room().begin_copies(*planned);
  }
  ~Pace() {
    compactor_.writer_.set_late_compaction(false);
    compactor_.writer_.drain_room().end_copies();
  }
  Pace(const Pace&) = delete;
  Pace& operator=(const Pace&) = delete;

  // Gives the compaction priority over writing clients if the AOF has grown too much, and takes it
  // away otherwise. Returns whether the compaction has priority.
  bool look() {
    const bool late = has_become_late();
    compactor_.writer_.set_late_compaction(late);
    return late;
  }
  // Call it after each batch of keys. It sleeps while the compaction is ahead of its rate limit,
  // unless that batch has copied nothing.
  void keep() {
    yield_core();
    check_room();
    if (std::exchange(copied_before_, copied()) == copied()) return;
    while (goes_on() && is_ahead()) {
      std::this_thread::sleep_for(kPollInterval);
      check_room();
    }
  }
  bool goes_on() const { return !compactor_.stopped() && !is_out_of_room_; }
  // Says why the compaction has stopped. REQUIRES: it has not visited all keys.
  Outcome failure() const {
    const bool is_valid = compactor_.writer_.incarnation() == compactor_.incarnation_;
    return is_out_of_room_ && is_valid && !compactor_.stopped() ? Outcome::kOutOfRoom
                                                                : Outcome::kAborted;
  }

 private:
  void check_room() {
    constexpr int64_t kCheckEveryMs = 10;
    constexpr uint64_t kCheckEveryBytes = 64 << 10;
    constexpr uint64_t kMarginBytesMax = 512 << 10;  // covers what is copied between two checks
    if (!planned_) return;
    const int64_t now_ms = monotonic_clock_ms();
    if (now_ms < checks_at_ms_ && copied() < checks_at_bytes_) return;
    checks_at_ms_ = now_ms + kCheckEveryMs;
    checks_at_bytes_ = copied() + kCheckEveryBytes;
    const uint64_t rest = *planned_ - std::min(*planned_, copied());
    const uint64_t margin = std::min(std::max(copied(), *planned_) / 16, kMarginBytesMax);
    if (compactor_.room() > rest + margin) return;
    // room() counts a write in progress twice, as used and as queued. So wait, and measure again.
    await_appended_frames();
    // Clients' writes are refused below min-free-disk plus the space set aside for commands like
    // LPOP (drain_reserve()). If the disk is that full now, let the compaction use both (G8).
    if (!compactor_.planner_.is_disk_low() && compactor_.writer_.read_disk().drain_reserve() > 0)
      compactor_.decide_on_reserve(1);
    if (compactor_.room() <= margin && goes_on()) follow_clients_into_reserve(margin);
    is_out_of_room_ |= compactor_.room() <= rest + margin;
  }

  // Lets the compaction go below min-free-disk if clients are filling the disk (G10). The remaining
  // copies must fit on the disk. Aborting would free no space at once, so it would not help the
  // clients that wait for space (W13).
  void follow_clients_into_reserve(uint64_t margin) {
    constexpr int64_t kPatienceMs = 1000;
    if (compactor_.planner_.is_disk_low() || written_by_others() == 0 ||
        compactor_.walk_.counts().kept > margin)
      return;
    const int64_t until_ms = monotonic_clock_ms() + kPatienceMs;
    while (goes_on() && !compactor_.writer_.read_disk().is_low() && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(10 * kPollInterval);
    const uint64_t most = *planned_ + written_by_others() + margin;
    compactor_.decide_on_reserve(1);
    if (compactor_.room() + copied() <= most) compactor_.planner_.stay_out_of_reserve();
  }

  // Waits until the frames so far are written, unless the disk is full or has failed.
  void await_appended_frames() const {
    const uint64_t end = compactor_.stream_.appended();
    while (goes_on() && compactor_.server_.aof.write_ok.load()) {
      const uint64_t later = compactor_.stream_.appended() - end;
      if (compactor_.writer_.waiting() <= later) return;
      std::this_thread::sleep_for(kPollInterval);
    }
  }

  bool is_ahead() {
    const bool late = look();
    if (compactor_.stream_.waiting() > (late ? kWaitingMostWhenLate : kWaitingMost)) return true;
    if (late || compactor_.walk_.is_urgent() || compactor_.server_.aof.holds_writers())
      return false;
    if (compactor_.writer_.closed_files() > kClosedFilesMost) return true;
    if (compactor_.hurries_.load()) return false;
    const auto elapsed_ms = static_cast<uint64_t>(monotonic_clock_ms() - began_ms_) + 1;
    return copied() > std::max(6 * written_by_others(), elapsed_ms * kLeastBytesPerMs);
  }

  uint64_t copied() const {
    return compactor_.walk_.counts().appended + compactor_.walk_.counts().kept;
  }
  uint64_t written_by_others() const {
    return compactor_.stream_.appended() - appended_ - compactor_.walk_.counts().appended;
  }

  // Whether the AOF has grown so much that the compaction needs priority over clients. The limit
  // depends on the live data's size, so the function measures that size again before returning
  // true. A measurement reads all N shards, so it is repeated at most every N microseconds.
  bool has_become_late() {
    CompactionSizes sizes{log_bytes_, alive_, copied(), written_by_others()};
    if (!is_late(sizes)) return false;
    const Server& server = compactor_.server_;
    if (monotonic_clock_us() < recounts_us_) return true;
    recounts_us_ = monotonic_clock_us() + static_cast<int64_t>(server.shards.size());
    sizes.alive = alive_ = std::max(server.aof.base_bytes.load(), entry_bytes(server));
    return is_late(sizes);
  }

  Compactor& compactor_;
  const std::optional<uint64_t> planned_;
  const int64_t began_ms_;
  const uint64_t appended_;
  const uint64_t log_bytes_;
  uint64_t copied_before_ = 0;
  uint64_t alive_ = 0;        // The size of the live data, as last measured.
  int64_t recounts_us_ = 0;   // the monotonic time from which alive_ may be measured again
  int64_t checks_at_ms_ = 0;  // the monotonic time at which check_room() is due again
  uint64_t checks_at_bytes_ = 0;
  bool is_out_of_room_ = false;
};

// ---- the two kinds of compactions

Compactor::Outcome Compactor::full_compaction() {
  // estimate_living() can be four times too high for small collections. So a first attempt plans
  // for only a quarter of it, provided that the AOF is new and does not hold all keys yet. If the
  // disk then fills up, such an AOF can simply start over.
  const bool hopes = !writer_.is_whole() && (!planner_.has_setback() || is_awaited_.load());
  const uint64_t planned = estimate_living() / (hopes ? 4 : 1);
  if (!has_room_for(planned)) return Outcome::kNoRoom;
  seen_.reset();
  const std::optional<LogWriter::Compaction> compaction = begin_walk(Kind::kFull);
  if (!compaction) return Outcome::kAborted;
  Pace pace(*this, planned);
  if (!walk_keys({}, pace) || !copy_the_rest(pace)) return pace.failure();
  if (!end_compaction(*compaction, {.from = compaction->serial}, pace)) return Outcome::kAborted;
  trusted_incarnation_.store(compaction->incarnation);
  return Outcome::kEnded;
}

// Copies only the values in the files that are worth deleting. If disk space is tight, it first
// counts the live bytes of each file again, to plan copies that fit.
Compactor::Outcome Compactor::generational_compaction(bool reclaims) {
  if (!has_room_for(0)) return Outcome::kNoRoom;
  const bool is_tight = reclaims || !has_room_for(2 * estimate_living());
  const bool is_recent =
      !is_tight && seen_ && changes() - changes_seen_.load() <= room_for_garbage(seen_->living);
  if (!is_recent && !survey()) return Outcome::kAborted;
  const Survey seen = *std::exchange(seen_, std::nullopt);
  if (!is_tight) return copy_and_mark(seen, std::nullopt);
  const SurveyedLog log = surveyed_log(seen);
  const uint64_t room_now = room();  // first, because it updates last_disk_reading()
  const RoomPlan plan = planner_.plan(log, writer_.last_disk_reading(), room_now,
                                      {reclaims, writer_.holds_for_drain()});
  if (!plan.refusal) return copy_and_mark(seen, plan);
  return plan.refusal == RoomPlan::Refusal::kNoRoom ? Outcome::kNoRoom : Outcome::kNothingToFree;
}

Compactor::Outcome Compactor::single_step(uint64_t bytes) {
  if (!survey()) return Outcome::kAborted;
  const Survey seen = *std::exchange(seen_, std::nullopt);
  const std::optional<RoomPlan> plan = plan_step(surveyed_log(seen), SIZE_MAX, bytes);
  if (!plan) return Outcome::kNothingToFree;
  const Outcome outcome = copy_and_mark(seen, plan);
  return outcome == Outcome::kStepped ? Outcome::kEnded : outcome;
}

Compactor::Outcome Compactor::copy_and_mark(const Survey& seen,
                                            const std::optional<RoomPlan>& plan) {
  const bool is_step = plan && plan->step_from != 0;
  const uint32_t from = is_step ? plan->step_from : seen.serial;
  const std::optional<LogWriter::Compaction> compaction = begin_walk(Kind::kGenerational, from);
  if (!compaction) return Outcome::kAborted;
  Pace pace(*this, plan ? plan->copies : estimate_living());
  const std::optional<Inventory> files = files_before(*compaction);
  if (!files) return Outcome::kAborted;

  std::set<FileName> chosen = plan ? plan->chosen : choose(seen, *files, compaction->serial);
  add_far_behind(seen, *files, chosen);
  const bool keeps_from = is_step && files->number_of(from) == files->from;
  LiveRecords live_records(*files, from, server_.shards.size(), chosen,
                           keeps_from ? names_of(*files) : seen.fresh);
  KeptFiles kept(*files, stream_.file_bytes(), next_kept_, server_.aof);
  if (!walk_keys({&live_records, may_keep_ ? &kept : nullptr, previous_began_ms_}, pace) ||
      !copy_the_rest(pace))
    return pace.failure();
  auto made = kept.finish();
  if (!made.ok()) {
    log::warning("aof", "cannot write a .kept file: {}; this compaction has no effect directory={}",
                 made.error(), files->directory);
    return Outcome::kKeptFilesFailed;
  }

  LogWriter::CompactionResult result{.from = from, .marked = live_records.marked_files()};
  result.marks = append_marks_of(live_records, stream_);
  // result.marks is the first AOF file with this compaction's bitmaps. A restart uses it to find
  // the newest partial compaction (G11), so a partial compaction sets it even without any bitmaps.
  if (is_step && result.marks == 0) result.marks = compaction->serial;
  std::set<FileName> fresh;
  for (const auto& [number, file] : *made) {
    result.kept[number] = file.bytes;
    fresh.insert({FileHeader::Kind::kKept, number});
  }
  note_ages(*files, chosen, *made);
  if (!end_compaction(*compaction, std::move(result), pace)) return Outcome::kAborted;
  if (is_step) {
    log::verbose("aof", "a step of a compaction has ended");
    return Outcome::kStepped;
  }
  seen_.emplace(
      Survey{compaction->serial, std::move(live_records), walk_.counts().living, std::move(fresh)});
  return Outcome::kEnded;
}

// Counts the live bytes in each file, by a walk over all keys that copies nothing (G3).
bool Compactor::survey() {
  const std::optional<LogWriter::Compaction> compaction = begin_walk(Kind::kSurvey);
  if (!compaction) return false;
  Pace pace(*this, std::nullopt);
  const std::optional<Inventory> files = files_before(*compaction);
  if (!files) return false;
  LiveRecords live_records(*files, compaction->serial, server_.shards.size(), {}, {});
  if (!walk_keys({.live_records = &live_records}, pace)) return false;
  seen_.emplace(Survey{compaction->serial,
                       std::move(live_records),
                       walk_.counts().living,
                       {},
                       walk_.counts().unplaced});
  return true;
}

// ---- getting space back

// Repeats compactions to free disk space (G9). Each round frees more than it copies, which gives
// the next round more room. A partial compaction (kStepped) may process as little as one AOF file,
// so rounds_max grows with the number of files.
Compactor::Outcome Compactor::reclaim(bool has_freed) {
  constexpr uint64_t kReclaimRoundsMax = 32;
  const bool was_low = writer_.read_disk().is_low();
  const uint64_t rounds_max = kReclaimRoundsMax + server_.aof.files.load();
  writer_.set_reclaiming(was_low);
  Outcome outcome = Outcome::kEnded;
  for (uint64_t round = 0; round < rounds_max && outcome == Outcome::kEnded; round++) {
    decide_on_reserve(was_low && (round == 0 || planner_.is_disk_low()) ? 2 : 1);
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

// Frees the space that a compaction took before it stopped for lack of room (G10).
void Compactor::give_space_back(Outcome outcome) {
  if (!writer_.is_whole()) return writer_.give_up_copies();
  if (outcome != Outcome::kOutOfRoom) return;
  if (!trusts_locations()) return writer_.give_up_copies();
  if (reclaim() == Outcome::kAborted) trusted_incarnation_.store(kNoIncarnation);
}

// ---- the beginning

// Opens a new AOF file, and starts the walk over the keys. Returns nullopt if the compaction is
// cancelled. Unless `kind` is kFull, it also returns nullopt if the AOF locations that the keys
// store are invalid.
std::optional<LogWriter::Compaction> Compactor::begin_walk(Kind kind, uint32_t from) {
  for (LogWriter::Compaction compaction; !stopped(); std::this_thread::sleep_for(kPollInterval)) {
    if (!writer_.may_begin_compaction()) continue;
    post_with_all_shards(server_, [&] {
      compaction = writer_.begin_compaction();
      if (compaction.serial == 0) return;
      walk_.forget_swaps_before(ended_from_);
      walk_.begin(kind, from);
      far_behind_.clear();
      for (Shard* shard : server_.shards) note_far_behind(shard->keyspace.locations(), far_behind_);
    }).wait();
    if (compaction.serial == 0) continue;
    if (kind != Kind::kFull && compaction.incarnation != trusted_incarnation_.load()) break;
    incarnation_ = compaction.incarnation;
    changes_seen_.store(changes());
    // Log the replication checkpoint again, since the compaction may delete the file that has it.
    if (kind != Kind::kSurvey) feed_.repeat_checkpoint();
    return compaction;
  }
  return std::nullopt;
}

// Lists the AOF files once the compaction's new file exists, so the older ones no longer grow.
std::optional<Inventory> Compactor::files_before(const LogWriter::Compaction& compaction) const {
  for (; !stopped(); std::this_thread::sleep_for(kPollInterval)) {
    Inventory files = writer_.inventory();
    if (writer_.incarnation() != compaction.incarnation) break;
    if (files.number_of(compaction.serial) != 0) return files;
  }
  return std::nullopt;
}

// Returns how many bytes of garbage a compaction may leave in the AOF. Leaving some pays off: more
// records die in the spared files, so a later compaction has less to copy.
uint64_t Compactor::room_for_garbage(uint64_t living) const {
  constexpr double kLeft = 0.65;
  const double percent = std::min(static_cast<double>(percent_.load()), 1e4);
  return static_cast<uint64_t>(static_cast<double>(living) * kLeft * percent / 100);
}

// Lists the AOF files that a compaction may delete, each with its live bytes from `seen`.
std::vector<OlderFile> Compactor::older_files(const Survey& seen, const Inventory& files,
                                              uint32_t serial) const {
  std::vector<OlderFile> older;
  for (const auto& [name, file] : files.all()) {
    const auto counted = seen.live_records.files().find(name);
    if (file.serial >= seen.serial || counted == seen.live_records.files().end()) continue;
    if (seen.fresh.contains(name)) continue;
    const uint32_t youngest = youngest_in(name, file);
    older.push_back({name, file.bytes, counted->second.living, counted->second.cost,
                     serial - std::min(serial, youngest), counted->second.changed});
  }
  return older;
}

void Compactor::add_far_behind(const Survey& seen, const Inventory& files,
                               std::set<FileName>& chosen) const {
  for (const auto& [name, file] : files.all()) {
    if (file.serial < seen.serial && seen.live_records.files().contains(name) &&
        far_behind_.contains(as_in_locations(name, file)))
      chosen.insert(name);
  }
}

std::set<FileName> Compactor::choose(const Survey& seen, const Inventory& files,
                                     uint32_t serial) const {
  const uint64_t wanted = seen.living + room_for_garbage(seen.living);
  return choose_files(older_files(seen, files, serial),
                      files.bytes() - std::min(files.bytes(), wanted), stream_.file_bytes());
}

// Returns the newest .log file that this file has records from. That is unknown (0) for a .kept
// file from before the restart.
uint32_t Compactor::youngest_in(FileName name, const Inventory::File& file) const {
  if (name.kind == FileHeader::Kind::kLog) return file.serial;
  const auto known = kept_serials_.find(name.number);
  return known == kept_serials_.end() ? 0 : known->second;
}

// Records for each new .kept file in `made` the newest .log file that its records may come from.
void Compactor::note_ages(const Inventory& files, const std::set<FileName>& chosen,
                          const std::map<uint32_t, KeptFiles::Made>& made) {
  uint32_t young = 0, old = 0;
  for (const FileName name : chosen) {
    uint32_t& youngest = name.kind == FileHeader::Kind::kLog ? young : old;
    youngest = std::max(youngest, youngest_in(name, files.all().at(name)));
  }
  for (const auto& [number, file] : made)
    kept_serials_[number] = file.area == LogLocation::Area::kYoung ? young : old;
}

// ---- the walk

bool Compactor::walk_keys(const CompactionWalk::Plan& plan, Pace& pace) {
  for (size_t i = 0; i < server_.shards.size(); i++) {
    // Stop if writing a .kept file (a file of copied records) has failed. Stopping between two
    // shards is safe, because no large value is half copied then (K5).
    if (plan.kept != nullptr && plan.kept->has_failed()) break;
    with_shard(server_, i, [&] { walk_.begin_shard(i, plan); });
    if (!walk_slices(i, plan.kept, pace)) return false;
    if (plan.live_records != nullptr) plan.live_records->end_shard();
  }
  return true;
}

bool Compactor::walk_slices(size_t index, KeptFiles* kept, Pace& pace) {
  bool more = true;
  for (; more && pace.goes_on() && writer_.incarnation() == incarnation_; pace.keep()) {
    walk_.make_room();
    walk_.read_ahead();
    with_shard(server_, index, [&] { more = walk_.slice(); });
    walk_.read_samples();
    if (kept != nullptr) kept->flush();
    // After a read error, note_obstacle() sleeps. Free the values from the disk tier first, so that
    // they hold no memory during that sleep.
    if (!walk_.obstacle().empty()) walk_.drop_loads();
    note_obstacle(walk_.obstacle());
  }
  walk_.drop_loads();
  note_obstacle("");
  if (!more) return true;
  with_shard(server_, index, [&] {
    walk_.drop_partial_copy();
    walk_.drop_frozen_copy();
  });
  return false;
}

// Copies the non-key data (G4), and the keys that RENAME or MOVE has made during the walk (K4).
bool Compactor::copy_the_rest(Pace& pace) {
  for (const std::unique_ptr<SideData>& kind : server_.side_data) {
    if (!copy_side_data(*kind, pace)) return false;
  }
  for (bool has_ended = false; !has_ended;) {
    if (!copy_moved_keys(pace)) return false;
    post_with_all_shards(server_, [&] { has_ended = walk_.end(); }).wait();
  }
  return true;
}

bool Compactor::copy_moved_keys(Pace& pace) {
  constexpr int kRounds = 3;
  bool had_some = true;
  for (int round = 0; round < kRounds && std::exchange(had_some, false); round++) {
    for (size_t i = 0; i < server_.shards.size(); i++) {
      bool has_some = false;
      with_shard(server_, i, [&] { has_some = walk_.begin_moved_keys(i); });
      if (has_some && !walk_slices(i, nullptr, pace)) return false;
      had_some |= has_some;
    }
  }
  return true;
}

// Copies non-key data, such as functions. Each copy is appended under the shard lock, so the AOF
// has the copies and the clients' writes in the order in which they happened (D1).
bool Compactor::copy_side_data(const SideData& kind, Pace& pace) {
  for (size_t i = 0; i < (kind.traits.has_keys ? server_.shards.size() : 1); i++) {
    for (SideData::Next from = ""; from; pace.keep()) {
      if (!pace.goes_on()) return false;
      with_shard(server_, i, [&] {
        std::string records;
        from = kind.records(i, *from, records);
        walk_.append_others(i, records);
      });
    }
  }
  return true;
}

// ---- the end

bool Compactor::end_compaction(const LogWriter::Compaction& compaction,
                               LogWriter::CompactionResult result, Pace& pace) {
  const uint64_t in_memory = entry_bytes(server_);
  const uint32_t from = result.from;
  writer_.end_compaction(compaction, std::move(result));
  auto ended = LogWriter::Ended::kNotYet;
  while (!stopped() && ended == LogWriter::Ended::kNotYet) {
    std::this_thread::sleep_for(kPollInterval);
    // The AOF keeps growing during this wait, so check again whether clients must be paused.
    pace.look();
    ended = writer_.has_ended(compaction);
  }
  if (ended != LogWriter::Ended::kYes) return false;
  server_.aof.base_bytes.store(walk_.counts().living);
  server_.aof.base_entry_bytes.store(in_memory);
  ended_from_ = from;
  forget_deleted_files(from);
  return true;
}

void Compactor::forget_deleted_files(uint32_t from) {
  std::set<FileName> there;
  const Inventory files = writer_.inventory();
  for (const auto& [name, file] : files.all()) there.insert(as_in_locations(name, file));
  std::erase_if(kept_serials_, [&](const auto& kept) {
    return !there.contains({FileHeader::Kind::kKept, kept.first});
  });
  for (size_t i = 0; i < server_.shards.size() && !stopped(); i++) {
    with_shard(server_, i, [&] {
      for (const LogLocation::Area area : kAllAreas) {
        server_.shards[i]->keyspace.locations().forget_files(area, [&](uint32_t file) {
          const bool may_be_newer = area == LogLocation::Area::kStream && file >= from;
          return !may_be_newer && !there.contains({kind_of_files_in(area), file});
        });
      }
    });
  }
}

}  // namespace cobnut::aof
