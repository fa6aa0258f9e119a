// One compaction of the compactor (compactor.h).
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
#include "server_state/feature_table.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kWaitingMost = 8 << 20;  // it sleeps while more bytes wait to be written
constexpr uint64_t kWaitingMostWhenLate = 32 << 20;
constexpr size_t kClosedFilesMost = 2;  // so that its copies make no reply wait for a sync
constexpr uint64_t kLeastBytesPerMs = (16 << 20) / 1000;
constexpr std::chrono::milliseconds kPollInterval{1};
constexpr LogLocation::Area kAllAreas[] = {LogLocation::Area::kStream, LogLocation::Area::kYoung,
                                           LogLocation::Area::kOld};

FileHeader::Kind kind_of_files_in(LogLocation::Area area) {
  return area == LogLocation::Area::kStream ? FileHeader::Kind::kLog : FileHeader::Kind::kKept;
}

// A file as LogLocations names it: by its serial if it is of the stream.
FileName as_in_locations(FileName name, const Inventory::File& file) {
  return {name.kind, name.kind == FileHeader::Kind::kLog ? file.serial : name.number};
}

// The files whose records are so far behind that locations would soon fail to tell their numbers.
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

// Returns the serial of the file in which the marks begin; 0: there are none.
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

// Throttles the compaction (G5), and watches its room on the disk (G8).
class Compactor::Pace {
 public:
  // `planned`: the bytes that it expects to copy. A survey has none, and needs no room.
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

  // Decides who goes first from now on. True: the compaction, false: the clients that write.
  bool look() {
    const bool late = has_become_late();
    compactor_.writer_.set_late_compaction(late);
    return late;
  }
  // After a slice. One that has copied nothing has no reason to wait for the disk.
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
  // REQUIRES: the walk has not reached its end.
  Outcome failure() const {
    const bool is_valid = compactor_.writer_.incarnation() == compactor_.incarnation_;
    return is_out_of_room_ && is_valid && !compactor_.stopped() ? Outcome::kOutOfRoom
                                                                : Outcome::kAborted;
  }

 private:
  void check_room() {
    constexpr int64_t kCheckEveryMs = 10;
    constexpr uint64_t kCheckEveryBytes = 64 << 10;
    constexpr uint64_t kMarginBytesMax = 512 << 10;  // for the copies until the next check
    if (!planned_) return;
    const int64_t now_ms = monotonic_clock_ms();
    if (now_ms < checks_at_ms_ && copied() < checks_at_bytes_) return;
    checks_at_ms_ = now_ms + kCheckEveryMs;
    checks_at_bytes_ = copied() + kCheckEveryBytes;
    const uint64_t rest = *planned_ - std::min(*planned_, copied());
    const uint64_t margin = std::min(std::max(copied(), *planned_) / 16, kMarginBytesMax);
    if (compactor_.room() > rest + margin) return;
    // A large frame takes space while it is written, and counts as waiting until its last byte.
    await_appended_frames();
    // G8. Beside large collections, the disk becomes low before the compaction lacks room.
    if (!compactor_.is_disk_low_ && compactor_.writer_.read_disk().drain_reserve() > 0)
      compactor_.decide_on_reserve(1);
    if (compactor_.room() <= margin && goes_on()) follow_clients_into_reserve(margin);
    is_out_of_room_ |= compactor_.room() <= rest + margin;
  }

  // G10. Values that grow during the walk take it beyond its plan, up to the reserve. Its copies
  // in the stream would not come back at once, so clients that go on writing are held anyway (W13).
  void follow_clients_into_reserve(uint64_t margin) {
    constexpr int64_t kPatienceMs = 1000;
    if (compactor_.is_disk_low_ || written_by_others() == 0 ||
        compactor_.walk_.counts().kept > margin)
      return;
    const int64_t until_ms = monotonic_clock_ms() + kPatienceMs;
    while (goes_on() && !compactor_.writer_.read_disk().is_low() && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(10 * kPollInterval);
    const uint64_t most = *planned_ + written_by_others() + margin;
    compactor_.decide_on_reserve(1);
    compactor_.is_disk_low_ &= compactor_.room() + copied() > most;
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

  // Looks at all shards only when that may matter: new keys give the log more room. A late
  // compaction asks after each slice, so a count stays valid for a microsecond per shard.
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
  uint64_t alive_ = 0;        // Bytes of all live keys, at the last count.
  int64_t recounts_us_ = 0;   // monotonic
  int64_t checks_at_ms_ = 0;  // monotonic
  uint64_t checks_at_bytes_ = 0;
  bool is_out_of_room_ = false;
};

// ---- the two kinds of compactions

Compactor::Outcome Compactor::full_compaction() {
  // Small collections take up to four times as much in memory as in the log. A log that does not
  // count yet is easily deleted, so its first attempt hopes for that.
  const bool hopes = !writer_.is_whole() && (!setback() || is_awaited_.load());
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

// If the disk may lack room, a new survey tells how much the compaction will copy.
Compactor::Outcome Compactor::generational_compaction(bool reclaims) {
  if (!has_room_for(0)) return Outcome::kNoRoom;
  const bool is_tight = reclaims || !has_room_for(2 * estimate_living());
  const bool is_recent =
      !is_tight && seen_ && changes() - changes_seen_.load() <= room_for_garbage(seen_->living);
  if (!is_recent && !survey()) return Outcome::kAborted;
  const Survey seen = *std::exchange(seen_, std::nullopt);
  if (!is_tight) return copy_and_mark(seen, std::nullopt);
  const RoomPlan plan = plan_for_room(seen, reclaims);
  return plan.refusal ? *plan.refusal : copy_and_mark(seen, plan);
}

Compactor::Outcome Compactor::single_step(uint64_t bytes) {
  if (!survey()) return Outcome::kAborted;
  const Survey seen = *std::exchange(seen_, std::nullopt);
  const std::optional<RoomPlan> plan = plan_step(seen, files_on_disk(seen), SIZE_MAX, bytes);
  if (!plan) return Outcome::kNothingToFree;
  const Outcome outcome = copy_and_mark(seen, plan);
  return outcome == Outcome::kStepped ? Outcome::kEnded : outcome;
}

Compactor::Outcome Compactor::copy_and_mark(const Survey& seen,
                                            const std::optional<RoomPlan>& plan) {
  const bool is_step = plan && plan->step_from != 0;
  const uint32_t from = is_step ? plan->step_from : seen.serial;
  stream_.need_format(is_step ? kStepFormat : kSecondFormat);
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
    log::warning("aof", "cannot write a .kept file: %s; this compaction has no effect directory=%s",
                 made.error().c_str(), files->directory.c_str());
    return Outcome::kKeptFilesFailed;
  }

  LogWriter::CompactionResult result{.from = from, .marked = live_records.marked_files()};
  result.marks = append_marks_of(live_records, stream_);
  if (is_step && result.marks == 0) result.marks = compaction->serial;  // G11
  std::set<FileName> fresh;
  for (const auto& [number, file] : *made) {
    result.kept[number] = file.bytes;
    fresh.insert({FileHeader::Kind::kKept, number});
  }
  note_ages(*files, chosen, *made);
  if (!end_compaction(*compaction, std::move(result), pace)) return Outcome::kAborted;
  if (is_step) return Outcome::kStepped;
  seen_.emplace(
      Survey{compaction->serial, std::move(live_records), walk_.counts().living, std::move(fresh)});
  return Outcome::kEnded;
}

// A walk that only counts (G3).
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

// ---- the beginning

// Nothing: the compactor stops, or the locations have become invalid.
std::optional<LogWriter::Compaction> Compactor::begin_walk(Kind kind, uint32_t from) {
  for (LogWriter::Compaction compaction; !stopped(); std::this_thread::sleep_for(kPollInterval)) {
    if (!writer_.may_begin_compaction()) continue;
    post_with_all_shards(server_, [&] {
      kFeatures.for_each(server_.features.used(),  // I39
                         [this](const FeatureRow& row) { stream_.need_format(row.log_format); });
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
    if (kind != Kind::kSurvey) feed_.repeat_checkpoint();  // the files that have it go
    return compaction;
  }
  return std::nullopt;
}

// Waits until the file of the compaction has begun. Those before it do not change any more.
std::optional<Inventory> Compactor::files_before(const LogWriter::Compaction& compaction) const {
  for (; !stopped(); std::this_thread::sleep_for(kPollInterval)) {
    Inventory files = writer_.inventory();
    if (writer_.incarnation() != compaction.incarnation) break;
    if (files.number_of(compaction.serial) != 0) return files;
  }
  return std::nullopt;
}

// A compaction frees only a part of the garbage that makes the next one due. The rest is in files
// that are still dying, and costs less to free later.
uint64_t Compactor::room_for_garbage(uint64_t living) const {
  constexpr double kLeft = 0.65;
  const double percent = std::min(static_cast<double>(percent_.load()), 1e4);
  return static_cast<uint64_t>(static_cast<double>(living) * kLeft * percent / 100);
}

// The files that a compaction after this walk may choose.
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

// A serial. For a kept file from before the start it is unknown, and 0.
uint32_t Compactor::youngest_in(FileName name, const Inventory::File& file) const {
  if (name.kind == FileHeader::Kind::kLog) return file.serial;
  const auto known = kept_serials_.find(name.number);
  return known == kept_serials_.end() ? 0 : known->second;
}

// A copy is as old as the record that it replaces.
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
    if (plan.kept != nullptr && plan.kept->has_failed()) break;  // only here, because of K5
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
    if (!walk_.obstacle().empty()) walk_.drop_loads();  // they keep segments of the tier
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

// What is no key (G4), and the keys that have moved meanwhile (K4).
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

// The lock of the shard orders the copies among the changes (D1).
bool Compactor::copy_side_data(const SideData& kind, Pace& pace) {
  for (size_t i = 0; i < (kind.traits.has_keys ? server_.shards.size() : 1); i++) {
    for (SideData::Next from = ""; from; pace.keep()) {
      if (!pace.goes_on()) return false;
      with_shard(server_, i, [&] {
        std::string records;
        from = kind.records(i, *from, records);
        if (!records.empty()) stream_.need_format(kind.traits.log_format);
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
    pace.look();  // the old files are there until the disk has the end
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
