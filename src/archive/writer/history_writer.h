// Writes one term to the archive. Each round sends at most one piece of the stream and one of a
// base, so that neither holds up the other. Owner: the archive's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "archive/shard_bucket.h"
#include "archive/writer/live_history.h"
#include "archive/writer/uploader.h"

namespace cobnut::archive {

// The options, as the main thread publishes them.
struct Schedule {
  std::atomic<int64_t> interval_ms{0}, keep_ms{0};
};

class HistoryWriter {
 public:
  HistoryWriter(LiveHistory& live, Bucket& bucket, Health& health, const Schedule& schedule,
                const Uploader::Pause& pause);

  // Returns when the term has ended, and all of it is sent. An error: the rest is given up.
  Status run(const std::string& server);

 private:
  Result<bool> await_first_base();
  Status begin_history();
  Status send_rounds();

  bool is_manifest_due(const LiveHistory::Point& point) const;
  bool is_stream_due(const LiveHistory::State& state) const;
  Status choose_next_point(const LiveHistory::State& state);
  Status advance_stream();
  Status await_sync(const aof::LogEnd& end);
  void note_frames(const FileScanner::Frames& frames);
  Status publish(const LiveHistory::Point& point);
  Status check_last_manifest();
  Status put_manifest();

  bool is_base_due() const;
  void begin_base();
  Status advance_base();
  Status finish_base();
  ArchivedFiles known_files() const;

  FileScanner scanner_;
  LiveHistory& live_;
  aof::LogTail& tail_;
  ShardBucket bucket_;
  Health& health_;
  const Schedule& schedule_;
  const Uploader::Pause pause_;
  Uploader uploader_;

  History history_;  // `end` is where the stream stands
  uint64_t version_ = 0;
  int64_t saved_ms_ = 0;  // monotonic: the last save_sent_files()

  Upload stream_;
  LiveHistory::Point sent_;                       // as the manifest has it
  std::optional<LiveHistory::Point> next_point_;  // to which the stream is being sent
  ArchivedFiles streamed_;                        // since the last cut

  bool has_asked_for_base_ = false;
  std::optional<aof::LogCut> next_base_;  // The stream has not reached it yet.
  Upload base_upload_;
  BaseId base_id_;
  Base base_;
  std::map<aof::FileName, uint64_t> unsent_files_;  // that base's, and their bytes
  uint64_t base_bytes_ = 0, bytes_since_base_ = 0;
};

}  // namespace cobnut::archive
