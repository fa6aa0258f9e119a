// Writes dump.rdb for SAVE, BGSAVE, save points and shutdown, and loads it at startup. It also
// writes the snapshots of full syncs.
//
// BGSAVE has a thread of its own (snapshot_writer.h), and so has a snapshot for replicas. Only one
// of them can run at a time, so each waits for the other. The main thread gives either of them up
// if it pauses writers while its disk hangs. The next one begins only after that thread has ended.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "base/backoff.h"
#include "base/mutex.h"
#include "base/thread.h"
#include "command_api/changes/record_content.h"
#include "persist/snapshot/snapshot_writer.h"
#include "persist/snapshot/sync_snapshot.h"
#include "rdb/file_writer.h"
#include "rdb/origin.h"
#include "server_state/saver.h"
#include "server_state/server.h"

namespace cobnut {

class StagedDump;

class DumpSaver final : public Saver {
 public:
  explicit DumpSaver(Server& server);
  ~DumpSaver() override;

  // The main thread calls it while the loops answer -LOADING. A missing file is no error.
  // `checkpoint` receives the replication id and offset, if the file has them. Expiry may be paused
  // afterwards.
  Status load_at_start(std::optional<ReplicationCheckpoint>* checkpoint);
  // Ends BGSAVE, whose file is dropped. The loops still run, since its thread locks shards.
  void end();
  void end_loading();  // clients are served from now on
  // Joins the thread of a finished BGSAVE, gives up one that stalls, and checks the save points.
  // The main thread calls it ten times a second.
  void tick();

  // Whether a snapshot for replicas can begin now. If BGSAVE runs, the next one waits until the
  // snapshot had its chance. After a failed snapshot there is a pause. Any thread.
  bool has_turn_for_snapshot();
  // Starts a snapshot for replicas. nullptr: it is not their turn, or no thread could be started.
  // REQUIRES: all shards are held.
  std::shared_ptr<SyncSnapshot> begin_snapshot(const SyncSnapshot::Request& order);
  // The dump has all keys as they are now, and becomes dump.rdb. REQUIRES: all shards are held.
  Status adopt(StagedDump& dump);
  // Whether dump.rdb is the file that this run has loaded or written. It cancels BGSAVE, so that
  // the answer lasts. REQUIRES: all shards are held, as for the next one.
  bool is_dump_own();
  void retire_dump();  // Renames dump.rdb, so that no start loads it.
  // BGSAVE or a snapshot runs. Any thread.
  bool writes() const {
    return server_.saving.running.load() || server_.saving.snapshot_runs.load();
  }

  Status save() override;
  Begun begin(bool schedule) override;
  bool cancel() override;
  void restart() override;
  Status reload(const Reload& how) override;
  bool refuses_writes() const override;

 private:
  bool load_warm_snapshot(std::optional<ReplicationCheckpoint>* checkpoint);
  Status load_file(const std::string& path, std::optional<ReplicationCheckpoint>* checkpoint);
  uint64_t changes() const;  // since the start
  bool save_point_reached() const;
  void set_last_ok(bool is_ok);
  void failed(const std::string& why, int64_t took_ms = 0, bool has_met_reserve = false);
  void saved(uint64_t changes_before);
  void discard_bgsave();
  void watch_for_stall();
  void give_up_if_stalled();
  void report_stall();
  void begin_soon();
  void run();
  Status write_bgsave(bool* has_met_reserve);
  void note_snapshot(bool is_whole);
  bool has_room_in_memory() const;
  Result<std::unique_ptr<rdb::FileWriter>> create_bgsave_file();
  Result<std::unique_ptr<rdb::FileWriter>> create_sync_file(const std::string& directory,
                                                            const rdb::FileForm& form);
  Status write_sync_snapshot(const std::weak_ptr<SyncSnapshot>& snapshot,
                             const SyncSnapshot::Request& order, const std::string& directory,
                             const rdb::FileForm& form);

  Server& server_;
  SnapshotWriter writer_;

  // Made by begin() and begin_snapshot(), joined by the main thread before SaveState::running or
  // SaveState::snapshot_runs ends.
  Thread thread_;
  std::atomic<bool> cancelled_{false};     // BGSAVE is to end
  std::atomic<bool> ends_{false};          // the process is about to end
  std::atomic<bool> again_{false};         // another BGSAVE follows the one that runs
  std::atomic<bool> finished_{false};      // the thread is to be joined
  std::atomic<bool> beginning_{false};     // begin() is about to be called
  std::atomic<bool> checks_stall_{false};  // give_up_if_stalled() is about to be called
  std::atomic<bool> has_unreported_stall_{false};
  std::atomic<bool> retries_{false};    // a BGSAVE was given up, and no other save has begun since
  std::atomic<uint64_t> own_stamp_{0};  // It marks the dump.rdb last loaded or written.
  std::weak_ptr<SyncSnapshot> sync_snapshot_;  // the last one for replicas
  uint64_t changes_before_ = 0;                // when the snapshot began, like the next four
  std::string path_;
  rdb::FileForm form_;
  rdb::Origin origin_;
  DiskReserve reserve_;
  std::atomic<bool> has_met_reserve_{false};  // that is why the last BGSAVE has failed
  Backoff snapshot_pause_ms_{1000, 60'000};   // after a failed snapshot
  Backoff stall_pause_ms_{5000, 60'000};      // after a BGSAVE that was given up
  // Monotonic times.
  std::atomic<int64_t> save_retry_ms_{0}, snapshot_retry_ms_{0};
  std::atomic<int64_t> snapshot_refused_ms_{0};  // because of a BGSAVE
  // BGSAVE holds it while it renames its file to dump.rdb. So dump.rdb stays as it is after
  // discard_bgsave().
  Mutex replacing_;
};

}  // namespace cobnut
