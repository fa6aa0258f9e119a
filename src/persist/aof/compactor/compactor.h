// The compactor of the AOF, on a thread of its own. A compaction ensures that a start needs only
// the stream from some file on, and the marked records of older files. The log's thread then
// deletes the rest. src/persist/aof/compactor/README.md describes it as a whole.
//
//   G1  Each walk (compaction_walk.h) begins a new file, while all shards are held.
//   G2  A full compaction copies all keys, and `from` is its own beginning. It is asked for, or
//       follows whatever invalidates the locations of keys (W7, K5).
//   G3  In a generational compaction, `from` is the beginning of the walk before, which has also
//       counted what lives in the files to choose from. If there was none, or it is too long ago, a
//       survey comes first. So `from` rises with each compaction, which tells a start which one is
//       the newest. The steps of G11 are the exception.
//   G4  Each compaction copies all side data (server_state/side_data.h).
//   G5  What a compaction appends to the stream waits for the disk as all else does, and for the
//       thread that sends changes to replicas, which passes it over. It sleeps while 8 MiB are
//       waiting or three files are not synced, and copies six times as much as others write, but at
//       least 16 MiB a second. If the log grows too much meanwhile, it goes first: then commands
//       that write pause at 8 MiB, and it sleeps at 32 (compaction_pace.h).
//   G6  A compaction whose kept files fail ends without effect. The next one copies into the
//       stream.
//   G7  A compaction waits at a cold value that it cannot read (K6), and counts as failed
//       meanwhile. It deletes no file, so the last good copy stays. To begin anew would copy all
//       keys each time.
//   G8  A compaction leaves the reserve of the disk free, unless no command that needs space is
//       served anyway: the disk is low or has failed, or a start or a shutdown waits. It does not
//       begin if its copies would not fit, and stops as soon as the rest of them does not.
//   G9  On a low disk, compactions reclaim the garbage in rounds, whatever the thresholds say. A
//       round copies only what fits, and runs only if it frees more than that.
//   G10  A compaction that stops for lack of room gives its space back. Its kept files are deleted.
//       Its copies in the stream lie between changes, so the same rounds reclaim the records that
//       they replace. A log that does not count yet begins anew. If clients take the disk below
//       its reserve first, a compaction whose rest fits goes on, as G8 allows.
//   G11  If the changed values do not fit at once, a compaction goes in steps. A step moves `from`
//       only past the files whose changed values it copies. If it leaves `from` as it was, the
//       marks of changed keys hold too. Its marks always begin in a later file than those before,
//       which tells a start which step is the newest. A step empties whole files, so a small
//       reserve on a small disk gets small files. Steps go only as far as they gain room in the
//       end.
//   G12  If the reserve stops a snapshot, the rounds of G9 run although the disk is not low.
//   G13  A compaction may use the room that is kept for pops only if a copy of all large
//       collections fits. Otherwise it could run out of room, and leave too little for the pops.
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
#include "persist/aof/writer/log_stream.h"
#include "persist/aof/writer/log_writer.h"
#include "persist/change_feed.h"
#include "server_state/server.h"

namespace cobnut::aof {

// The plain size of all keys and values that the AOF holds.
uint64_t entry_bytes(const Server& server);

class Compactor {
 public:
  using Kind = CompactionWalk::Kind;
  struct Limits {
    uint64_t least_bytes = 0;  // auto-aof-rewrite-min-size
    uint64_t percent = 0;      // auto-aof-rewrite-percentage
  };

  // `on_end`: called on the compactor's thread after each compaction that was not aborted.
  Compactor(Server& server, ChangeFeed& feed, LogWriter& writer, std::function<void()> on_end);
  ~Compactor() { end(); }

  Status start();  // the thread, which then waits. REQUIRES: one caller at a time
  // Takes over the log that the start has loaded. `has_locations`: the keys know their records in
  // it.
  void resume_after(uint64_t bytes, bool has_locations);

  // -- any thread
  void set_limits(const Limits& limits);
  bool is_due();             // the log has grown enough for a compaction, or the disk needs one
  void fit_files_to_disk();  // chooses the size of the files from now on (G11)
  bool trusts_locations() const { return trusted_incarnation_.load() == writer_.incarnation(); }
  uint64_t estimate_living() const;         // bytes that a full compaction would copy
  std::string obstacle();                   // why the compaction waits (G7); empty: it does not
  CompactionWalk& walk() { return walk_; }  // the caller must hold a shard

  // -- any thread. REQUIRES: start() has succeeded, or there is no log yet
  // Requests a compaction. If one is running, another follows it. Returns the number of this
  // request.
  uint64_t begin(Kind kind = Kind::kFull);
  void begin_step(uint64_t bytes);  // as AppendOnlyLog::begin_compaction_step()
  // Whether a compaction has ended that began after the request.
  bool has_served(uint64_t request) const { return served_.load() >= request; }
  void cancel();  // the log is turned off
  void end();     // for good. REQUIRES: the loops still run, unless there was no compaction
  // Somebody waits for the end of the next compaction: it is not throttled as G5 says.
  void hurry() { hurries_.store(true); }
  // A start or a shutdown waits, so compactions may use the reserve (G8).
  void set_awaited(bool is_awaited) { is_awaited_.store(is_awaited); }
  uint64_t shortages() const { return shortages_.load(); }  // compactions that have lacked room

 private:
  static constexpr uint64_t kNoIncarnation = UINT64_MAX;
  enum class Outcome : uint8_t {
    kEnded,
    kStepped,  // one step of G11 has ended
    kAborted,
    kKeptFilesFailed,
    kNoRoom,         // it has copied nothing
    kOutOfRoom,      // it has stopped on its way
    kNothingToFree,  // the disk is low, and the log has no garbage that is worth a compaction
  };
  class Pace;
  // What a walk leaves for the next compaction (G3).
  struct Survey {
    uint32_t serial;  // names the file that the walk began
    LiveRecords live_records;
    uint64_t living;
    std::set<FileName> fresh;  // the kept files that it has made
    uint64_t unplaced = 0;     // as in CompactionWalk::Counts
  };
  struct RoomPlan {
    std::set<FileName> chosen;
    uint64_t copies = 0;             // bytes
    std::optional<Outcome> refusal;  // why the compaction does not begin
    uint32_t step_from = 0;          // a serial; 0: it is no step
  };
  struct FilesOnDisk {
    Inventory inventory;
    // As older_files(), but with `is_shared`. The files before `from` come first, and then the
    // stream in its order.
    std::vector<OlderFile> older;
  };
  // How things stood when a compaction last lacked room, or left the disk low.
  struct Setback {
    bool has_failed;
    bool was_low;
    int64_t until_ms;  // monotonic: no attempt begins before
    uint64_t free, entry_bytes, changes;
  };

  // -- compactor.cc: when compactions run
  void run();
  void compact(bool was_asked, uint64_t request);
  void note_outcome(Outcome outcome, uint64_t request);
  void log_end(bool was_full, int64_t took_ms) const;
  void note_obstacle(const std::string& obstacle);
  uint64_t changes() const;
  bool stopped() const { return worker_.is_stopping() || cancelled_.load(); }

  // -- compactor_run.cc: one compaction
  Outcome full_compaction();
  Outcome generational_compaction(bool reclaims);
  Outcome single_step(uint64_t bytes);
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

  // -- compactor_room.cc: a disk that is short of space
  static bool lacks_room(Outcome outcome) {
    return outcome == Outcome::kNoRoom || outcome == Outcome::kOutOfRoom;
  }
  void decide_on_reserve(uint64_t reserves);
  uint64_t room() const;  // bytes that the compaction may still write
  bool has_room_for(uint64_t copies);
  RoomPlan plan_for_room(const Survey& seen, bool reclaims);
  uint64_t bytes_of_marks(size_t files) const;
  FilesOnDisk files_on_disk(const Survey& seen) const;
  RoomPlan plan_within(uint64_t room, const Survey& seen, const FilesOnDisk& files,
                       bool reclaims) const;
  std::optional<RoomPlan> plan_step(const Survey& seen, const FilesOnDisk& files, size_t files_max,
                                    uint64_t copies_max) const;
  Outcome reclaim(bool has_freed = false);
  void give_space_back(Outcome outcome);
  void note_shortage(bool was_asked);
  void note_setback(Outcome outcome, bool was_asked, int64_t took_ms);
  std::optional<Setback> setback() const;
  bool is_over(const Setback& setback, const DiskReading& disk) const;
  std::optional<bool> is_due_for_room();
  bool is_due_for_snapshot();
  bool is_last_chance() const;

  Server& server_;
  ChangeFeed& feed_;
  LogStream& stream_;
  LogWriter& writer_;
  const std::function<void()> on_end_;
  CompactionWalk walk_{server_, stream_, writer_.drain_room()};

  // the compactor's thread
  uint64_t incarnation_ = 0;  // the writer's, when the walk began
  std::optional<Survey> seen_;
  std::set<FileName> far_behind_;              // as LogLocations names them
  std::map<uint32_t, uint32_t> kept_serials_;  // the youngest record's, by kept file
  uint32_t ended_from_ = 0;  // a serial: `from` of the last compaction that has ended
  uint32_t next_kept_ = 1;
  bool may_keep_ = true;            // G6
  int64_t previous_began_ms_ = 0;   // monotonic
  bool is_disk_low_ = false;        // when the compaction began, or met the reserve
  bool spares_pops_ = false;        // G13
  uint64_t kept_free_ = 0;          // bytes that it leaves if it uses the reserve
  uint64_t needed_ = 0;             // the least room that lets it get on, in bytes
  uint64_t logged_needed_ = 0;      // the same, as the server log has last shown it
  uint64_t began_entry_bytes_ = 0;  // entry_bytes() when its last walk was about to begin

  // any thread
  std::atomic<uint64_t> least_bytes_{0}, percent_{0};
  // The locations of keys are valid while the writer has this incarnation.
  std::atomic<uint64_t> trusted_incarnation_{kNoIncarnation};
  std::atomic<uint64_t> changes_seen_{0};  // changes() when the last walk began
  std::atomic<uint64_t> asked_step_bytes_{0};
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> hurries_{false};
  std::atomic<bool> reclaims_next_{false};  // G12
  std::atomic<bool> is_awaited_{false};
  std::atomic<uint64_t> served_{0}, shortages_{0};
  mutable Mutex mutex_;
  bool wanted_ GUARDED_BY(mutex_) = false;  // a compaction is scheduled
  bool wants_full_ GUARDED_BY(mutex_) = false;
  uint64_t requests_ GUARDED_BY(mutex_) = 0;
  std::string obstacle_ GUARDED_BY(mutex_);
  std::optional<Setback> setback_ GUARDED_BY(mutex_);
  Worker worker_;
};

}  // namespace cobnut::aof
