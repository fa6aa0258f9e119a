// Writes the AOF: it takes what waits in the stream, and appends it to the newest file. A loop does
// that itself before it replies to a write (W10). The log's thread writes all other frames, and
// does whatever waits for the disk: it syncs, names and deletes files, and tells the directory
// which one is the newest (log_newest.h).
//
//   W1  A frame lies in one file. Where the stream says so (S5), the next file begins at once,
//       under a provisional name. It gets its final name when the disk has its header and all files
//       before it. So only the newest file with a final name may be partly on disk.
//   W2  `durable` is published when a sync has ended and its files have their final names, never
//       before. `in_kernel` is published when a write has returned.
//   W3  A new file says from which file on the stream is everything. That is known before the files
//       in front of it are deleted.
//   W4  On a full disk nothing is lost: frames stay in memory and are written when there is room.
//       Before that, the ballast is released, and fewer and fewer writes are served (disk_space.h).
//   W5  After a failed write or sync nobody knows what the old file holds, and it is not synced
//       again. The files after it say so, and a new one begins. Until a compaction has copied all
//       keys into the new files, commands that write are refused. If that fails too, the next
//       attempt comes later each time, and first deletes the files that have nothing but copies of
//       the last one.
//   W6  The record that ends a compaction does not go through the stream: the log's thread writes
//       it, syncs it and deletes the old files in one go. So it stands after all that the
//       compaction has copied, and in no other log.
//   W7  Only a failure or another log begins a file where the stream does not say so. Both raise
//       the incarnation, after which the locations of keys mean nothing until a full compaction has
//       ended.
//   W8  One thread at a time has the turn to write, and takes all frames that wait. A loop never
//       waits for the turn. The log's thread gives it back while it sleeps or waits for the disk,
//       except to begin or end a log, after a failure, and in while_quiescent().
//   W9  Only the log's thread handles an error. Another thread notes it and stops writing.
//   W10  With appendfsync everysec and no, a write is acknowledged only when the kernel has it. The
//       exceptions are maps without persistence, maps with appendfsync no on a server with another
//       policy, and a disk that is full or has failed.
//   W11  A replica outside of a cluster or a failover group writes no change into the room of
//       deletions. It suspends its log instead: the files end with a whole frame, later frames are
//       dropped, and the log does not count as whole. Only another log ends that state. So no file
//       has a gap, and a start finds the keys and the checkpoint of one earlier moment, or none.
//   W12  A replica in a cluster or a failover group never suspends a whole log, because nodes.conf
//       may promise that log's writes (I30). It stops applying changes instead. It suspends only a
//       log that does not hold all keys yet, as after a full sync, for which nodes.conf promises
//       nothing. So its old files are deleted only while it has newer keys in memory.
//   W13  When the disk reaches its reserve, writers are held, and so is a replica's stream. The
//       hold ends when there is room, when a compaction that began during it has failed to make
//       room, or after kHoldMsMax. So garbage alone refuses no write.
//   W14  Writers pause before the frames that wait could use up the reserve.
//   W15  When writes or copies reach the room that large collections need for their pops
//       (drain_room.h), all writers are held until a compaction has ended or failed, however long
//       that takes. So they cannot starve it, and a start can cut off the copies that took this
//       room. If the room is still short then, writers are held again after a sixteenth of it.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/mutex.h"
#include "base/worker.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/log_inventory.h"
#include "persist/aof/files/log_newest.h"
#include "persist/aof/files/off_mark.h"
#include "persist/aof/writer/disk_space.h"
#include "persist/aof/writer/log_stream.h"
#include "persist/aof/writer/log_tail.h"
#include "server_state/server.h"

namespace cobnut::aof {

class LogWriter final : public Mailbox {
 public:
  static constexpr uint64_t kWaitingMaxInLateCompaction = 8 << 20;  // compaction_pace.h

  // `on_failure`: called on the writer's thread when a new file has begun because of W5.
  LogWriter(Server& server, LogStream& stream, std::function<void()> on_failure)
      : server_(server), stream_(stream), on_failure_(std::move(on_failure)) {}
  ~LogWriter() override;

  // Makes the first file, which `first` describes, and starts the thread. `has_damage`: the start
  // has left out damage in the files before. The directory keeps a note of that until a compaction
  // has ended, so that each start until then brings back the same keys.
  Status begin(std::unique_ptr<LogDirectory> directory, const FileHeader& first,
               bool has_damage = false);
  // Starts another log while the thread runs. Without `directory` it uses the same directory. What
  // is appended after the return belongs to it. Waits for the disk. After an error the previous log
  // continues. A running compaction is invalidated in both cases.
  Status begin_anew(std::unique_ptr<LogDirectory> directory, const FileHeader& first);
  // The log ends with what was appended before, and the disk gets it. Then the directory gets the
  // mark (off_mark.h) that dump.rdb was `dump` at this moment. Waits for the disk, but not for
  // long. What the disk does not take is dropped. No file is made until begin_anew() begins another
  // log.
  void turn_off(const std::string& dump);
  // Writes and syncs all that waits, and ends the thread.
  void end();
  bool runs() const { return thread_.joinable(); }
  // The writer's reader. It is attached to the stream while the log is on.
  StreamReader& reader() { return reader_; }

  // -- any thread
  void try_write();                                       // as AppendOnlyLog::try_write()
  void write_now();                                       // as AppendOnlyLog::write_now()
  void nudge();                                           // there is something to do
  uint64_t waiting() const { return reader_.waiting(); }  // bytes that are not written yet
  // Complete files that are not synced yet. At kClosedFilesMax, replies to writes wait.
  size_t closed_files() const { return closed_files_.load(); }
  void set_late_compaction(bool late) {
    is_compaction_late_.store(late);
    limit_waiting();
  }
  void sync_soon();   // whatever the rule says
  void retry_soon();  // after a failure (W5)
  void set_fsync_policy(AppendFsync rule) { fsync_policy_.store(rule); }
  void set_free_least(uint64_t bytes) { disk_.set_min_free(bytes); }
  uint64_t changes_until() const { return changes_until_.load(); }
  std::string refusal(DiskUse use) const;                     // as AppendOnlyLog::refusal()
  bool is_whole() const { return is_whole_.load(); }          // as AppendOnlyLog::is_whole()
  bool is_suspended() const { return is_suspended_.load(); }  // W11
  // A suspended log begins anew when so many bytes fit. The caller then requests a compaction.
  void set_live_bytes(uint64_t bytes) { live_bytes_.store(bytes); }
  // Calls `f` when all that was appended before is on disk. No file is made, changed or deleted
  // until it returns. An error of the disk means that it was not called.
  Status while_quiescent(const std::function<Status()>& f);
  void back_up(const std::string& name, AppendOnlyLog::Done done);  // as AppendOnlyLog::back_up()
  // `tail` soon gets a cut, or why there is none. From then on it is the one tail of the log.
  void cut(const std::shared_ptr<LogTail>& tail);
  void set_first_tail(std::shared_ptr<LogTail> tail);  // REQUIRES: begin() has not been called.
  void break_tail();

  // -- for the compactor, any thread
  struct Compaction {
    uint32_t serial = 0;       // names the file that it begins; 0: none can begin now
    uint64_t incarnation = 0;  // rises after a failure (W5), and with each new log
  };
  bool may_begin_compaction() const;
  Compaction begin_compaction();
  uint64_t incarnation() const;
  // The files, as of the moment when the newest one began or the last compaction ended.
  Inventory inventory() const;
  struct CompactionResult {
    uint32_t from = 0;                  // serial: the stream from there on is needed
    uint32_t marks = 0;                 // serial: the marks begin there; 0: there are none
    std::set<FileName> marked;          // the older files that are needed
    std::map<uint32_t, uint64_t> kept;  // the kept files that it has made, and their bytes
  };
  // The compaction has appended all its copies and marks. When the disk has them, the files that
  // are not needed are deleted. If it was invalidated, a later compaction or a start deletes its
  // kept files.
  void end_compaction(const Compaction& compaction, CompactionResult result);
  enum class Ended : uint8_t { kNotYet, kYes, kInvalidated };
  Ended has_ended(const Compaction& compaction) const;
  DiskReading read_disk() { return disk_.read(server_.aof.bytes.load()); }  // waits for the disk
  DiskReading last_disk_reading() const { return disk_.last(); }            // at most a second old
  // Meanwhile, commands that need space stay refused until twice the reserve is free (G9).
  void set_reclaiming(bool reclaims) { reclaims_.store(reclaims); }
  DrainRoom& drain_room() { return drain_room_; }
  bool holds_for_drain() const { return holds_for_drain_.load(); }  // W15
  // No compaction can make room for the writers that have been held since this time (W13, W15).
  void give_up_hold(int64_t since_ms);
  // Soon deletes the copies of a full compaction that was given up, if the log can do without their
  // files: it does not hold all keys yet, or the disk has failed.
  void give_up_copies();

 private:
  static constexpr int64_t kRetryLeastMs = 1000, kResumePauseMsMin = 250;
  static constexpr int64_t kHoldMsMax = 5000;
  // Files that are complete and not synced: 64 MiB. Then frames wait for the disk in memory.
  static constexpr size_t kClosedFilesMax = 8;
  enum class Turn : uint8_t { kKept, kLent };  // while the log's thread waits for the disk (W8)
  struct WriteError {
    const char* what = nullptr;
    int code = 0;  // errno; 0: there is none
  };
  struct UnsyncedEnd {
    uint32_t from, marks;
  };
  struct Beginning;
  struct EndingCompaction {
    CompactionResult result;
    uint64_t position;  // after its last frame
  };

  // -- log_writer.cc
  void wake() override { wake_event_.wake(); }
  void run();
  bool run_round(int64_t* stop_by_ms);
  void begin_missing_file();
  bool write_waiting(Turn turn);
  void drop_waiting();
  int make_file(uint8_t flags);
  int name_newest(uint32_t number, uint64_t bytes);
  int name_file(StreamFile& file);
  uint32_t newest_named() const;
  bool next_file(uint8_t flags);
  bool write_empty_frame(uint32_t flags);
  void mark_silence();
  void sync_if_due(bool wanted);
  bool sync(Turn turn);
  bool sync_oldest_file(Turn turn);
  void publish_durable();
  void limit_waiting();  // any thread
  void resume_writes();
  void publish_files();
  void idle(bool worked);
  void sleep(int64_t ms);

  // -- write_frames.cc: any thread that has the turn
  void give_turn_back();
  void wake_waiting_loops();
  void wait_with(Turn turn, const std::function<void()>& wait);
  void write_and_give_turn_back();
  bool write_frames();
  bool write_chunk(const Chunk& chunk);
  void seal(const Chunk& chunk);
  bool begin_provisional_file(uint32_t serial);
  FileHeader next_header(uint8_t flags);
  void use_file(std::unique_ptr<StreamFile> file);
  LogEnd written_end() const;
  void publish_written(uint64_t position);
  void publish_sizes();

  // -- log_writer_compactions.cc
  void invalidate_compactions();
  void finish_compaction();
  bool has_files(uint32_t from, const std::set<FileName>& marked);
  bool write_compaction_end(uint32_t from, uint32_t marks);
  void drop_files(uint32_t from, const std::set<FileName>& marked);

  // -- log_writer_requests.cc
  void ask(std::function<void()> work);
  void run_requests();
  int begin_log(Beginning& beginning);
  int begin_log_beside_data();
  void end_log(const std::string& dump);
  int write_pending_off_mark();
  Status settle(Turn turn);
  Status check_holds_all() const;
  Result<LogCut> cut_now();
  Status link_all(const std::string& name);

  // -- log_writer_faults.cc
  void handle_error(WriteError error);
  void disk_failed(const char* what, int error);
  void disk_is_full();
  void disk_has_room();
  void take_back_chunk();
  void unseal(const Chunk& chunk) const;
  void recover();
  int name_files_after_failure();
  void drop_provisional_files(uint32_t after);
  void end_failed_log();
  void drop_copies();
  void forget_needs();
  void restart_unfinished_log();
  void check_free_space();
  void judge_disk(const DiskReading& disk);
  bool can_hold() const;
  void begin_hold();
  bool hold_writers(DiskUse allowed);
  bool hold_for_drain(const DiskReading& disk);
  bool is_hold_over() const;
  void tell_loops();

  // -- log_writer_suspension.cc
  bool may_suspend() const;
  bool is_at_limit() const;
  void suspend();
  void watch_suspended_log();
  bool replace_by_empty_log();
  void end_suspension();

  Server& server_;
  LogStream& stream_;
  const std::function<void()> on_failure_;
  Thread thread_;

  // any thread
  StreamReader reader_{stream_, *this, PauseReason::kLogBehind};
  std::atomic<bool> stops_{false};
  std::atomic<bool> sync_wanted_{false};
  std::atomic<bool> retry_wanted_{false};
  std::atomic<bool> is_whole_{true};
  std::atomic<bool> is_suspended_{false};
  std::atomic<uint64_t> live_bytes_{DiskReading::kUnknown};
  std::atomic<AppendFsync> fsync_policy_{AppendFsync::kEverysec};
  DrainRoom drain_room_{server_};
  DiskSpace disk_{drain_room_};
  std::atomic<bool> holds_for_drain_{false};
  std::atomic<bool> reclaims_{false};
  std::atomic<bool> is_compaction_late_{false};
  std::atomic<uint64_t> room_for_waiting_{DiskReading::kUnknown};  // W14
  std::atomic<int64_t> futile_hold_ms_{0};  // the last argument of give_up_hold()
  std::atomic<size_t> closed_files_{0};
  std::atomic<DiskUse> allowed_{DiskUse::kGrow};
  // Changes after this position take the room of deletions (W11, W12).
  std::atomic<uint64_t> changes_until_{UINT64_MAX};
  mutable Mutex mutex_;
  bool has_file_ GUARDED_BY(mutex_) = false;  // else a new one is about to begin
  Inventory published_ GUARDED_BY(mutex_);
  uint64_t incarnation_ GUARDED_BY(mutex_) = 0;
  std::string failure_reason_ GUARDED_BY(mutex_);
  std::optional<EndingCompaction> ending_ GUARDED_BY(mutex_);
  std::vector<std::function<void()>> requests_ GUARDED_BY(mutex_);  // at most one for each client
  WakeEvent wake_event_;  // A Worker would not sleep between the retries during a stop.

  // It is no Mutex, because the log's thread gives it back in the middle of its functions.
  alignas(64) std::mutex turn_;
  std::atomic<bool> is_turn_wanted_{false};  // a loop has found it taken

  // the thread that has the turn; times are monotonic
  std::unique_ptr<LogDirectory> directory_;
  std::unique_ptr<StreamFile> file_;  // nullptr: after a failure, until the next one is made
  // The files before it that are not synced, oldest first. After a failure: the provisional ones.
  std::deque<std::unique_ptr<StreamFile>> closed_;
  std::optional<UnsyncedEnd> unsynced_end_;  // written, and being synced (W3)
  WriteError write_error_;
  bool others_wrote_ = false;    // since the log's thread last slept
  bool others_stopped_ = false;  // at an error, or at kClosedFilesMax
  FileHeader next_;              // what the next file says, except salt and time
  Inventory files_;
  uint32_t newest_serial_ = 0;
  std::deque<Chunk> pending_;
  bool sealed_ = false;            // the first pending chunk has the headers of its frames
  bool has_changes_ = false;       // that chunk has more than copies and expiry
  uint32_t skipped_before_ = 0;    // for the name of the newest file
  uint32_t last_needed_ = 0;       // the newest file with changes, or with the end of a compaction
  uint32_t first_unfinished_ = 0;  // while the log is not whole: no file from here on counts
  uint64_t checks_space_at_ = 0;   // position
  uint64_t next_drain_hold_ = 0;   // position: W15 holds no writer before it
  uint64_t chunk_begin_ = 0;       // the file offset of the first pending chunk
  uint64_t written_ = 0;           // position
  uint64_t changed_ = 0;           // position, as in LogEnd
  uint64_t synced_ = 0;            // position
  uint64_t marked_ = 0;            // the file's size after its last empty frame
  bool is_off_ = false;            // since turn_off(), and while the log is suspended
  std::shared_ptr<LogTail> tail_;  // It changes under `mutex_` too. nullptr: no archive
  OffMark pending_off_mark_;
  bool disk_full_ = false;
  int64_t synced_ms_ = 0;
  int64_t worked_ms_ = 0;
  int64_t space_checked_ms_ = 0;
  int64_t failed_ms_ = 0;
  Backoff retry_after_ms_{kRetryLeastMs, 60'000};  // next() counts from failed_ms_
  int64_t resumes_ms_ = 0;                         // a suspended log does not begin anew before
  Backoff resume_pause_ms_{kResumePauseMsMin, 60'000};  // grows with each new log that lacks room
};

}  // namespace cobnut::aof
