// Plans compactions on a disk that is short of space: how much to write, which files to delete, and
// when to retry. It does no I/O and reads no clock. The compactor (compactor.h) runs the plans.
// The *reserve* is the space that should stay free (min-free-disk). Below it, the disk is *low*.
//
//   G8  A compaction leaves the reserve free, unless writes are not served anyway: the disk is
//       low or has failed, or startup or shutdown waits. A compaction does not begin if its copies
//       would not fit, and it stops as soon as the remaining ones do not fit.
//   G9  On a low disk, compactions reclaim the garbage in rounds, whatever the thresholds say. A
//       round copies only what fits, and runs only if it frees more than that.
//   G10  A compaction that runs out of space deletes its own output files (.kept). Its copies in
//       .log files lie between clients' changes and must stay, so further rounds (G9) free the
//       older records instead. If the AOF does not hold all keys yet, its rewrite starts over. If
//       clients' writes make the disk low, the compaction continues while its remaining copies fit.
//   G11  If the changed values do not fit at once, partial compactions (steps) run instead. A
//       restart replays all files from the *replay start* on. From earlier files, it loads only the
//       records that bitmaps mark as live. A step moves the replay start only past the files whose
//       changed values it copies. If the replay start does not move, the step also marks the old
//       records of changed keys as live. Each step writes its bitmaps to a later file, so a restart
//       can tell the newest step. A step deletes whole files, so a small reserve on a small disk
//       gets small files. The steps stop at the file after which the most space is free.
//   G12  If the reserve stops a snapshot, garbage is reclaimed (G9) although the disk is not low.
//   G13  Clients must be able to empty all large collections with commands such as LPOP. Each pop
//       grows the AOF, so disk space is set aside for pops. A compaction may use that space only if
//       a copy of those collections fits. Otherwise it could fail, and leave too little for pops.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/mutex.h"
#include "persist/aof/compactor/file_choice.h"
#include "persist/aof/files/log_inventory.h"
#include "persist/aof/writer/disk_space.h"

namespace cobnut::aof {

// The AOF's files and live data, as just counted by a scan of all keys. Sizes are in bytes.
struct SurveyedLog {
  Inventory inventory;
  std::vector<OlderFile> older;  // the files that may be deleted, ordered by sort_for_steps()
  uint32_t serial = 0;           // identifies the new AOF file that the scan started
  // `living` counts all live values. `unplaced` counts those whose AOF record is missing or stale.
  uint64_t living = 0, unplaced = 0;
  uint64_t tolerated_garbage = 0;  // the garbage that an ordinary compaction may leave
  uint64_t file_bytes = 0;         // the size of new files
  uint64_t keys = 0, shards = 0;

  // Sorts `older`. The files that a restart replays in full go last, in their original order.
  void sort_for_steps();
};

struct RoomPlan {
  enum class Refusal : uint8_t { kNoRoom, kNothingToFree };
  std::set<FileName> chosen;
  uint64_t copies = 0;             // the bytes that the compaction will write
  std::optional<Refusal> refusal;  // why the compaction does not begin
  uint32_t step_from = 0;          // partial compaction only: the first file that a restart replays
};

class RoomPlanner {
 public:
  struct Goal {
    bool reclaims = false;   // the compaction must free more than it copies (G9)
    bool pops_wait = false;  // all writes, even LPOP, wait for this compaction (log_writer.h, W15)
  };
  // The result of a compaction that has just succeeded or failed.
  struct Attempt {
    bool lacked_room = false;
    bool was_aborted = false;
    int64_t took_ms = 0;
  };
  struct Conditions {
    DiskReading disk;
    int64_t time_ms = 0;   // monotonic
    uint64_t changes = 0;  // bytes added to the AOF since startup, except by compactions
  };

  // -- the compactor's thread
  // Allows the compaction to go below min-free-disk if the disk is nearly full (G8). That means
  // less free space than `reserves` (1 or 2) times disk.reserve(), plus disk.drain_reserve().
  // `entry_bytes` is the size of the data in memory.
  void decide_on_reserve(const DiskReading& disk, uint64_t reserves, uint64_t entry_bytes);
  void stay_out_of_reserve();  // withdraws what decide_on_reserve() has allowed
  bool is_disk_low() const { return is_disk_low_; }
  // Returns the bytes that the compaction may still write. `waiting` bytes are already queued for
  // the disk. With `is_urgent` (startup, shutdown or a failed disk), it may go below min-free-disk.
  uint64_t room(const DiskReading& disk, uint64_t waiting, bool is_urgent) const;
  // Both of these also record the disk space that the compaction requires, which needed() returns.
  bool fits(uint64_t copies, uint64_t room);
  RoomPlan plan(const SurveyedLog& log, const DiskReading& disk, uint64_t room, Goal goal);
  uint64_t needed() const { return needed_; }  // disk bytes that a compaction needs to begin
  // Notes that a compaction has lacked disk space. Returns whether a warning should be logged.
  bool note_shortage(bool was_asked);
  void note_attempt(const Attempt& attempt, const Conditions& now);

  // -- any thread
  // A setback is a compaction that has lacked disk space, or has left the disk below its reserve.
  bool has_setback() const { return setback().has_value(); }
  void forget_setback();
  // After a compaction has lacked disk space, says whether to retry now (true) or to wait (false).
  // Returns nullopt if the ordinary triggers should decide.
  std::optional<bool> is_retry_due(const Conditions& now, uint64_t entry_bytes);

 private:
  struct Setback {
    bool has_failed;
    bool was_low;
    int64_t until_ms;  // monotonic: no compaction is tried before this time
    uint64_t free, entry_bytes, changes;

    bool is_over(const Conditions& now, uint64_t entry_bytes_now) const;
  };

  uint64_t kept_free() const;
  bool spares_pops() const;
  RoomPlan plan_within(const SurveyedLog& log, const DiskReading& disk, uint64_t room,
                       Goal goal) const;
  uint64_t least_room(const SurveyedLog& log, const DiskReading& disk, uint64_t too_little,
                      uint64_t copies, Goal goal) const;
  std::optional<Setback> setback() const;
  void check_invariants() const;

  // the compactor's thread
  DiskReading decided_on_;            // the disk's state at the last decide_on_reserve()
  uint64_t decided_entry_bytes_ = 0;  // the data's size in memory at decide_on_reserve()
  bool is_disk_low_ = false;          // the compaction is allowed to use min-free-disk
  uint64_t needed_ = 0;
  uint64_t logged_needed_ = 0;  // the last value of needed_ that was logged

  // any thread
  mutable Mutex mutex_;
  std::optional<Setback> setback_ GUARDED_BY(mutex_);
};

// Plans a partial compaction (G11) of at most the first `files_max` files, which copies at most
// `copies_max` bytes. Returns nullopt if no such plan makes progress.
std::optional<RoomPlan> plan_step(const SurveyedLog& log, size_t files_max, uint64_t copies_max);

// Returns an AOF file size that is small enough for a partial compaction on a full disk (G11).
uint64_t file_bytes_on(const DiskReading& disk, uint64_t shards);

// -- Triggers for a compaction. The AOF has `bytes`, of which `living` are live data.
bool is_worth_reclaiming(uint64_t bytes);  // the trigger while the disk is low on space (G9)
// Applies after a snapshot has failed for lack of disk space (G12).
bool is_worth_reclaiming_for_snapshot(uint64_t bytes, uint64_t living);
// Whether so much disk space is free that is_last_chance() must be false. It needs no `living`.
bool has_ample_room(const DiskReading& disk, uint64_t bytes);
// Whether to compact now, because the disk will soon be too full for a copy of the live data.
// `base_bytes` is the live data after the last compaction.
bool is_last_chance(const DiskReading& disk, uint64_t bytes, uint64_t living, uint64_t base_bytes);

}  // namespace cobnut::aof
