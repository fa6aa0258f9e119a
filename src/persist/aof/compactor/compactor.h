// Compacts the AOF on a background thread. A compaction walks over all keys, copies some values,
// and marks the old records that are still live in bitmaps. Old files without a live record are
// then deleted. A restart loads the marked records, and replays the newer files in full. The first
// of those newer files is the *replay start* (`from` in the code). README.md has the design.
//
// Other files cite the following rules by their numbers:
//
//   G1  Each walk over the keys (compaction_walk.h) opens a new AOF file, with all shards locked.
//   G2  A full compaction copies all keys, so its own first file is the replay start. It runs on
//       request, and when the keys' pointers into the AOF are invalid, as after a failed write
//       (W7, K5).
//   G3  A generational compaction copies only some keys. Its replay start is the file that the
//       previous walk opened. That walk also counted the live bytes of each file. If those counts
//       are out of date, a walk that only counts (a survey) runs first. Each compaction moves the
//       replay start forward, except that a partial compaction (G11) may leave it unchanged.
//   G4  Each compaction copies all data other than keys, like functions (server_state/side_data.h).
//   G5  A compaction is throttled. It copies six times as much as clients write, but at least
//       16 MiB a second. It sleeps while three files await fsync, or while 8 MiB of the AOF wait
//       for the disk or for the thread that feeds replicas. If the AOF grows too much, the
//       compaction gets priority (compaction_pace.h). Writing clients then pause when 8 MiB are
//       waiting, and the compaction sleeps only when 32 MiB are waiting.
//   G6  A compaction that cannot write its .kept files (kept_files.h) ends without effect. The next
//       one appends its copies to the AOF's stream of changes instead.
//   G7  If a value cannot be read from the disk tier (K6), the compaction reports a failure and
//       keeps retrying that read. It deletes no file, so the value's last good copy stays. It does
//       not start over, because that would copy all keys each time.
//
// room_planner.h has the rules G8 to G13, for a disk that is short of space.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/worker.h"
#include "persist/aof/compactor/compaction_walk.h"
#include "persist/aof/compactor/file_choice.h"
#include "persist/aof/compactor/live_records.h"
#include "persist/aof/compactor/room_planner.h"
#include "persist/aof/writer/log_stream.h"
#include "persist/aof/writer/log_writer.h"
#include "persist/change_feed.h"
#include "server_state/server.h"

namespace cobnut::aof {

// Returns the uncompressed size of all keys and values that the AOF holds.
uint64_t entry_bytes(const Server& server);

class Compactor {
 public:
  using Kind = CompactionWalk::Kind;

  // `on_end` is called on the compactor's thread after each compaction that was not aborted.
  Compactor(Server& server, ChangeFeed& feed, LogWriter& writer, std::function<void()> on_end);
  ~Compactor() { end(); }

  Status start();  // Starts the idle thread. REQUIRES: one caller at a time
  // Call it after startup has loaded an AOF of `bytes`. `has_locations` says that each loaded key
  // points to its record in that AOF.
  void resume_after(uint64_t bytes, bool has_locations);

  // -- any thread
  void set_limits(const Options& options);
  bool is_due();             // the log has grown enough for a compaction, or the disk needs one
  void fit_files_to_disk();  // keeps AOF files small enough to copy on a nearly full disk (G11)
  bool trusts_locations() const { return trusted_incarnation_.load() == writer_.incarnation(); }
  uint64_t estimate_living() const;  // estimates the live data, which a full compaction copies
  std::string obstacle();  // names the value that a compaction cannot read (G7), or is empty
  CompactionWalk& walk() { return walk_; }  // the caller must hold a shard lock

  // -- any thread. REQUIRES: start() has succeeded, or there is no log yet
  // Requests a compaction. If one is running, another follows. Returns a number for has_served().
  uint64_t begin(Kind kind = Kind::kFull);
  void begin_step(uint64_t bytes);  // Requests a partial compaction (G11) of at most `bytes`.
  // Whether a compaction has both begun and completed since begin() returned `request`.
  bool has_served(uint64_t request) const { return served_.load() >= request; }
  void cancel();  // Aborts the compaction, because the log is being turned off.
  void end();     // Stops the thread. If it has ever compacted, the event loops must still run.
  // Lifts the rate limit (G5) until the next compaction completes. Call it when waiting for one.
  void hurry() { hurries_.store(true); }
  // Call it when startup or shutdown waits for the compaction. The compaction may then fill the
  // disk space that min-free-disk normally keeps free (G8).
  void set_awaited(bool is_awaited) { is_awaited_.store(is_awaited); }
  uint64_t shortages() const { return shortages_.load(); }  // compactions that lacked disk space

 private:
  static constexpr uint64_t kNoIncarnation = UINT64_MAX;
  enum class Outcome : uint8_t {
    kEnded,
    kStepped,  // a partial compaction has ended, and more may follow (G11)
    kAborted,
    kKeptFilesFailed,
    kNoRoom,         // the disk was too full to begin, so nothing was copied
    kOutOfRoom,      // the disk filled up during the compaction
    kNothingToFree,  // the disk is low, and the log has no garbage that is worth a compaction
  };
  class Pace;
  // The live bytes of each AOF file. The next compaction chooses the files to delete by them (G3).
  struct Survey {
    uint32_t serial;  // identifies the AOF file that was opened when the count began
    LiveRecords live_records;
    uint64_t living;
    std::set<FileName> fresh;  // the .kept files that were written during the count
    uint64_t unplaced = 0;     // bytes of values that have no up-to-date record in the AOF
  };

  // -- compactor.cc: when compactions run
  std::optional<bool> is_due_for_room();
  bool is_last_chance() const;
  void run();
  void compact(bool was_asked, uint64_t request);
  void note_outcome(Outcome outcome, uint64_t request);
  void note_shortage(bool was_asked);
  void log_end(bool was_full, int64_t took_ms) const;
  void note_obstacle(const std::string& obstacle);
  uint64_t changes() const;
  void check_requests() const NEEDS(mutex_);
  void check_invariants() const;
  bool stopped() const { return worker_.is_stopping() || cancelled_.load(); }

  // -- compactor.cc: the measurements that the planner works from
  void decide_on_reserve(uint64_t reserves);
  uint64_t room() const;  // bytes that the compaction may still write
  bool has_room_for(uint64_t copies) { return planner_.fits(copies, room()); }
  SurveyedLog surveyed_log(const Survey& seen) const;

  // -- compactor_run.cc: one compaction
  Outcome full_compaction();
  Outcome generational_compaction(bool reclaims);
  Outcome single_step(uint64_t bytes);
  Outcome reclaim(bool has_freed = false);
  void give_space_back(Outcome outcome);
  Outcome copy_and_mark(const Survey& seen, const std::optional<RoomPlan>& plan);
  bool survey();
  std::optional<LogWriter::Compaction> begin_walk(Kind kind, uint32_t from = UINT32_MAX);
  std::optional<Inventory> files_before(const LogWriter::Compaction& compaction) const;
  uint64_t room_for_garbage(uint64_t living) const;
  std::vector<OlderFile> older_files(const Survey& seen, const Inventory& files,
                                     uint32_t serial) const;
  void add_far_behind(const Survey& seen, const Inventory& files, std::set<FileName>& chosen) const;
  std::set<FileName> choose(const Survey& seen, const Inventory& files, uint32_t serial) const;
  uint32_t youngest_in(FileName name, const Inventory::File& file) const;
  void note_ages(const Inventory& files, const std::set<FileName>& chosen,
                 const std::map<uint32_t, KeptFiles::Made>& made);
  bool walk_keys(const CompactionWalk::Plan& plan, Pace& pace);
  bool walk_slices(size_t index, KeptFiles* kept, Pace& pace);
  bool copy_the_rest(Pace& pace);
  bool copy_moved_keys(Pace& pace);
  bool copy_side_data(const SideData& kind, Pace& pace);
  bool end_compaction(const LogWriter::Compaction& compaction, LogWriter::CompactionResult result,
                      Pace& pace);
  void forget_deleted_files(uint32_t from);

  Server& server_;
  ChangeFeed& feed_;
  LogStream& stream_;
  LogWriter& writer_;
  const std::function<void()> on_end_;
  CompactionWalk walk_{server_, stream_, writer_.drain_room()};
  RoomPlanner planner_;

  // the compactor's thread
  uint64_t incarnation_ = 0;  // writer_.incarnation() when the current walk over the keys began
  std::optional<Survey> seen_;
  // Files to compact now. Keys store only the low bits of a record's number, and the numbers in
  // these files are so old that those bits would soon be ambiguous.
  std::set<FileName> far_behind_;
  std::map<uint32_t, uint32_t> kept_serials_;  // .kept file -> newest .log file it has data from
  uint32_t ended_from_ = 0;  // the file where replay begins, as of the last completed compaction
  uint32_t next_kept_ = 1;
  bool may_keep_ = true;           // false after a write to a .kept file has failed (G6)
  int64_t previous_began_ms_ = 0;  // monotonic

  // any thread
  std::atomic<uint64_t> least_bytes_{0}, percent_{0};
  // The keys' pointers to their AOF records are valid only while writer_.incarnation() equals this.
  // That counter rises whenever the AOF is restarted or interrupted, as by a failed write.
  std::atomic<uint64_t> trusted_incarnation_{kNoIncarnation};
  std::atomic<uint64_t> changes_seen_{0};  // clients' AOF bytes as of the last scan of all keys
  std::atomic<uint64_t> asked_step_bytes_{0};
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> hurries_{false};
  std::atomic<bool> reclaims_next_{false};  // a snapshot lacked disk space, so free some (G12)
  std::atomic<bool> is_awaited_{false};
  std::atomic<uint64_t> served_{0}, shortages_{0};
  mutable Mutex mutex_;
  bool wanted_ GUARDED_BY(mutex_) = false;  // a compaction is scheduled
  bool wants_full_ GUARDED_BY(mutex_) = false;
  uint64_t requests_ GUARDED_BY(mutex_) = 0;
  std::string obstacle_ GUARDED_BY(mutex_);
  Worker worker_;
};

}  // namespace cobnut::aof
