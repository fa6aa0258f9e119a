// The AOF as the server sees it: brings the keys back at the start, follows the stream of
// changes (change_feed.h), and begins compactions when the log has grown. log_writer.h and
// compactor.h have the parts.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "persist/aof/compactor/compactor.h"
#include "persist/aof/replay/log_start.h"
#include "persist/aof/writer/log_writer.h"
#include "persist/change_feed.h"
#include "persist/snapshot/dump_saver.h"
#include "server_state/append_only_log.h"
#include "server_state/server.h"

namespace cobnut::aof {

class AofManager final : public AppendOnlyLog, private ChangeFeed::Follower {
 public:
  AofManager(Server& server, ChangeFeed& feed);
  ~AofManager() override;

  // -- main thread
  // Fails as load_at_start() would, if another server writes the log.
  Status check_log_is_free() const;
  // Loads the log, or else what `saver` finds. With appendonly it then starts the writer. The loops
  // answer -LOADING meanwhile.
  Status load_at_start(DumpSaver& saver);
  // Where the replication of these data had stopped, as the log or dump.rdb says. Fixed when
  // load_at_start() has returned. If there is one, expiry is paused until replication has started.
  const std::optional<ReplicationCheckpoint>& checkpoint() const { return checkpoint_; }
  bool is_snapshot() const { return is_snapshot_; }  // load_at_start() has read a log snapshot
  // The last step of a start. The next start takes the log for this server's own.
  void unmark_snapshot();
  // Returns once the tail that holds what an earlier process has not archived, or else nullptr.
  std::shared_ptr<LogTail> take_inherited_tail() { return std::move(inherited_tail_); }
  void tick();  // ten times a second
  // Waits until the log has all keys, before a shutdown. An error: the disk does not take them.
  Status finish_first_compaction();
  // Brings all changes to disk. REQUIRES: all shards are held, so that no more come.
  Status settle() override;
  void begin_stop();  // after the last command, while the loops still run
  void end();         // after the loops have ended

  // -- any thread
  void cut(const std::shared_ptr<LogTail>& tail) { writer_.cut(tail); }

  // -- AppendOnlyLog
  uint64_t appended() const override { return feed_.appended(); }
  uint64_t waiting() const override { return writer_.waiting(); }
  void sync_soon() override { writer_.sync_soon(); }
  void try_write() override { writer_.try_write(); }
  void write_now() override { writer_.write_now(); }
  bool begin_compaction() override;
  void begin_generational_compaction() override {
    compactor_.begin(Compactor::Kind::kGenerational);
  }
  void begin_compaction_step(uint64_t bytes) override { compactor_.begin_step(bytes); }
  void set_file_bytes(uint64_t bytes) override { feed_.stream().set_file_bytes(bytes); }
  bool is_whole() const override { return writer_.is_whole(); }
  std::string refusal(DiskUse use) const override;
  uint64_t room_for_changes() const override;
  void back_up(const std::string& name, Done done) override {
    writer_.back_up(name, std::move(done));
  }
  Status follow(const Options& before, const Options& after) override;
  void follow_maps(const MapTable& before, const MapTable& after) override;
  Status reload() override;
  Status verify() override;
  Status begin_anew() override;

 private:
  enum class SingleRewrite : uint8_t { kNone, kWanted, kBegins, kRuns, kFails };

  void appended(const Effects& effects, uint32_t serial) override;

  Options options_now() const;
  void copy_options(const Options& options);
  Status write_from(const FileHeader& first, std::unique_ptr<LogDirectory> directory,
                    bool has_damage = false);
  Status begin_writer(std::unique_ptr<LogDirectory> directory, const FileHeader& first,
                      bool has_damage);
  Status begin_log(uint32_t number, std::unique_ptr<LogDirectory> directory);
  Status load_dump_instead(const Options& options, DumpSaver& saver,
                           std::unique_ptr<LogDirectory> directory);
  Status write_first_compaction();
  Status await_all_keys();
  void write_anew();
  void judge_outbox(const std::string& directory, bool ends_cleanly);
  void forget_unlogged_keys(const MapTable& maps);
  void end_refill();
  void watch_suspension();
  static std::string warn_of_unread(const Options& options);  // returns the path, if any
  void warn_of(const std::string& newer) const;
  Status begin_recording(const Options& options);
  Status turn_on(const Options& options);
  Status change_directory(const Options& options);
  Status begin_beside_data(const std::string& path);
  void turn_off(const Options& before);
  std::string path() const;
  void set_path(const std::string& path);
  bool has_data() const;
  void keep_locations(bool keeps);
  Status write_on(const Options& options, const LoadedLog& begun,
                  std::unique_ptr<LogDirectory> directory);

  // -- single_rewrite.cc: BGREWRITEAOF with appendonly no
  bool ask_for_single_rewrite();
  void begin_single_rewrite();
  void after_compaction();
  void watch_single_rewrite();
  void end_single_rewrite();
  bool is_rewriting_once() const;

  Server& server_;
  ChangeFeed& feed_;
  LogWriter writer_;
  Compactor compactor_;
  // The off mark needs this if the log has been off since startup. It is the fingerprint of
  // dump.rdb at startup if the log was newer. Otherwise it is empty, and any dump.rdb counts as
  // newer. It is fixed before clients are served.
  std::string dump_at_start_;
  std::optional<ReplicationCheckpoint> checkpoint_;
  bool is_snapshot_ = false;
  std::shared_ptr<LogTail> inherited_tail_;
  DirectoryId directory_id_;  // the caller of begin_log() or follow() owns it
  mutable Mutex mutex_;
  std::string path_ GUARDED_BY(mutex_);  // empty: no directory was opened yet
  bool was_suspended_ = false;           // at the last tick; the main thread owns it
  std::atomic<bool> always_{false};
  // The compaction request that ends the refill of maps; 0: there is none.
  std::atomic<uint64_t> refill_{0};
  std::atomic<SingleRewrite> single_rewrite_{SingleRewrite::kNone};
  std::string rewritten_dir_;  // the holder of all shards owns it, and the next one
  MapTablePointer rewritten_maps_;
  uint64_t rewrite_position_ = 0;  // the main thread owns it, and the next one
  int64_t rewrite_moved_ms_ = 0;   // monotonic
};

}  // namespace cobnut::aof
