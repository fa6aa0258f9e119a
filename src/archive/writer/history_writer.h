// HistoryWriter sends one history to the archive. README.md defines history, point, base and piece.
// Owner: the archive's thread.
//
// The history passes through these phases. An error leads from any of them to kEnded (L9).
//
//   kStarting ------- the history ends at the server ---------------------------+
//      | the first base is acknowledged                                         |
//      v                                                                        |
//   kOpening                                                                    |
//      | the manifest is written, and names the parent                          |
//      v                                                                        |
//   kFirstBase ------ the history ends at the server, but not by a shutdown ----+
//      | the first base is complete                                             |
//      v                                                                        |
//   kRestorable                                                                 |
//      | the history ends at the server                                         |
//      v                                                                        v
//   kDraining ------- the stream has all that was acknowledged -------------> kEnded
//
// From kFirstBase on, the writer works in rounds. A round sends at most one piece of the stream and
// one of a base, so that neither holds up the other. Each of the two has phases of its own:
//
//   stream:  kIdle --- a point is due ---> kSending --- the point is reached ---> kIdle
//
//   base:    kIdle --- a base is due ---> kRequested --- the log refuses ---> kIdle
//              ^                             | the log lists the base's files
//              | the base is complete        v
//            kSending <------------------ kAwaitingStream
//                       the stream has reached the end of those files
//
// The first base begins in kRequested, because the source has asked for it already.
//
// If the parent lacks changes, the stream begins with that backlog, and the history gets a base
// from before it (L12). No base is listed until the stream has reached the beginning of the
// history.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "archive/shard_bucket.h"
#include "archive/writer/history_source.h"
#include "archive/writer/inheritance.h"
#include "archive/writer/uploader.h"
#include "base/backoff.h"

namespace cobnut::archive {

// The options archive-interval and archive-keep. The main thread copies them here, so that the
// archive's threads see a CONFIG SET.
struct Schedule {
  std::atomic<int64_t> interval_ms{0}, keep_ms{0};
  std::atomic<int64_t> sign_ms{0};          // It follows from the interval.
  std::atomic<bool> forces_pruning{false};  // ARCHIVE PRUNE waits for the pruner.
};

class HistoryWriter {
 public:
  enum class Phase : uint8_t {
    kStarting,    // The writer waits for the first base. The bucket has nothing of this history.
    kOpening,     // It writes the first manifests, and looks for a parent and for pieces to reuse.
    kFirstBase,   // It sends the first base and the stream. No point can be restored yet.
    kRestorable,  // It sends the stream, and a new base from time to time.
    kDraining,    // It sends the rest of the stream, and gives up any unfinished base.
    kEnded,
  };
  enum class StreamPhase : uint8_t {
    kIdle,
    kSending,  // The writer sends the log up to `next_point_`.
  };
  enum class BasePhase : uint8_t {
    kIdle,
    kRequested,       // The log has been asked to list its files.
    kAwaitingStream,  // `next_base_` lists them, and the stream has not reached their end yet.
    kSending,         // The writer sends what the archive lacks of `unsent_files_`.
  };

  // `server` is the host and port by which --list-archive names this server.
  HistoryWriter(HistorySource& source, const std::string& server, Bucket& bucket, Health& health,
                const Schedule& schedule, const Uploader::Pause& pause);

  // Repeats step() until the phase is kEnded. After an error the rest of the history stays unsent.
  Status run();
  // Does the next part of the present phase's work. It pauses if there is nothing to do.
  // REQUIRES: the phase is not kEnded.
  Status step();

  Phase phase() const { return phase_; }
  StreamPhase stream_phase() const { return stream_phase_; }
  BasePhase base_phase() const { return base_phase_; }

 private:
  // -- the history
  Status await_first_base();
  Status open_history();
  Result<std::optional<Backlog>> inherit();
  void report_beginning(const Catalog& catalog, bool leaves_gap);
  void begin_with(Backlog backlog);
  Status run_round();
  Status send_pieces(const Progress& progress);
  void end_if_clock_went_back(int64_t now_ms);
  Status answer_other_master(int64_t now_ms);
  Status leave_sign(const Progress& progress);
  void become(Phase next);
  void become_ended();

  // -- the stream
  bool is_stream_due(const Progress& progress) const;
  Status choose_next_point(const Progress& progress);
  Status await_sync(const aof::LogEnd& end);
  Status advance_stream();
  Status send_stream_piece(aof::FileName name);
  void note_frames(const FileScanner::Frames& frames);
  Status reach_next_point();

  // -- manifests
  bool is_manifest_due(const Point& point) const;
  Status publish(const Point& point);
  Status put_next_manifest();
  Status put_manifest();
  Status free_sent_files();
  void save_progress(int64_t every_ms);

  // -- bases
  bool is_base_due() const;
  void request_base();
  void receive_base();
  void begin_base();
  Status put_borrowed_base();
  Status advance_base();
  Status finish_base();
  ArchivedFiles known_files() const;

  FileScanner scanner_;
  HistorySource& source_;
  aof::LogTail& tail_;
  ShardBucket bucket_;
  Health& health_;
  const Schedule& schedule_;
  const Uploader::Pause pause_;
  Uploader uploader_;

  Phase phase_ = Phase::kStarting;
  History history_;         // The next manifest says this. The stream is sent up to its `end`.
  uint64_t version_ = 0;    // The last manifest has this number.
  int64_t version_ms_ = 0;  // It was written at this monotonic time.
  Point published_;         // The last manifest covers the log up to this point.
  Backoff start_pause_ms_{1, 100};  // The pause in kStarting doubles with each step.
  int64_t latest_ms_ = 0;           // The clock or a change has shown no later Unix time than this.
  int64_t saved_ms_ = 0;            // save_sent_files() last ran at this monotonic time.

  StreamPhase stream_phase_ = StreamPhase::kIdle;
  Upload stream_;
  Point next_point_;
  uint32_t held_file_ = 0;  // The log holds the stream from this file on.
  ArchivedFiles streamed_;  // The stream has sent these parts of files since the last base began.

  BasePhase base_phase_ = BasePhase::kRequested;
  std::optional<Base> borrowed_base_;  // It waits until the stream has sent the backlog.
  aof::LogCut next_base_;
  Upload base_upload_;
  BaseId base_id_;  // It names the base that is being sent, or else the last one.
  Base base_;
  std::map<aof::FileName, uint64_t> unsent_files_;  // Each file has its size in the base.
  uint64_t base_bytes_ = 0;                         // All files of the base have this size.
  uint64_t bytes_since_base_ = 0;                   // The stream has sent this much after the base.
};

}  // namespace cobnut::archive
