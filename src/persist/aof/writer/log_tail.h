// Lets another thread read the log's files while they are written and compacted. The writer never
// waits for that reader. Before it deletes a file that the reader still needs, it makes a hard link
// in log/archive. If these links threaten the disk's reserve, the reader loses them all. The links
// to files N.log outlive the process, so that the next one can send what this one could not.
//
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/mutex.h"
#include "base/result.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

// A place in the files N.log.
struct LogOffset {
  uint32_t file = 0;
  uint64_t byte = 0;
  auto operator<=>(const LogOffset&) const = default;
};

// The end of a frame that is written, and perhaps not synced yet.
struct LogEnd {
  LogOffset offset;
  uint64_t position = 0;
  uint64_t changed = 0;  // the position after the last change. Copies and expiry do not count
};

// A complete log, as a start would find it after a kill at `end`.
struct LogCut {
  LogEnd end;
  std::map<FileName, uint64_t> files;  // and their bytes
  uint32_t from = 0, marks = 0;        // as in FileHeader
  int64_t time_ms = 0;                 // Unix time
};

class LogTail {
 public:
  // Deletes the links that an earlier process has left in this log.
  static void remove_links(const std::string& log_directory);
  // Takes over its links to files N.log instead. The tail then holds every file of the stream,
  // until its reader says where it begins. It is nullptr if this log has never had a reader.
  static std::shared_ptr<LogTail> inherit(const std::string& log_directory);

  // -- the writer
  // The reader needs the files of each cut, and the whole stream after the first.
  void note_cut(const std::string& log_directory, Result<LogCut> cut);
  void note_written(const LogEnd& end);
  void note_break();  // Later frames do not continue a complete log.
  // The same, if the headers of the files will not show it. A later process must know it too.
  void note_hidden_break(const std::string& log_directory);
  void before_delete(const std::string& log_directory, FileName name);

  // -- the reader
  std::optional<Result<LogCut>> take_cut();
  LogEnd written() const;
  bool is_broken() const { return is_broken_.load(); }
  std::string directory() const;    // log/archive. REQUIRES: a cut was made
  Result<int> open(FileName name);  // REQUIRES: it is needed, and has its final name (W2)
  void release_from_cut(FileName name);
  void release_cuts();
  // REQUIRES: no file from that one on has been released.
  void hold_stream_from(uint32_t file);
  void release_all();
  // Returns whether an earlier tail has had a hidden break, until a reader calls forget_break().
  bool follows_hidden_break() const;
  void forget_break();

  // -- the disk
  void keep_reserve(uint64_t min_free_bytes);  // Call it ten times a second.
  uint64_t held_bytes() const { return held_bytes_.load(); }
  Status check_held() const;  // An error: the reader has lost files.

 private:
  bool is_needed(FileName name) const NEEDS(mutex_);
  void need_nothing() NEEDS(mutex_);
  void unlink_needless(size_t files_max);

  // Loops take only this one, so they never wait for a system call of the reader.
  mutable Mutex written_mutex_;
  LogEnd written_ GUARDED_BY(written_mutex_);
  std::atomic<bool> has_cut_{false};
  std::atomic<bool> is_broken_{false};
  std::atomic<uint64_t> held_bytes_{0};

  mutable Mutex mutex_;
  std::string log_directory_ GUARDED_BY(mutex_);
  std::optional<Result<LogCut>> cut_ GUARDED_BY(mutex_);
  std::set<FileName> cut_files_ GUARDED_BY(mutex_);
  uint32_t stream_from_ GUARDED_BY(mutex_) = UINT32_MAX;
  std::map<FileName, uint64_t> links_ GUARDED_BY(mutex_);  // and their bytes
  std::string loss_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::aof
