// Reads the AOF (log_format.h): which files count, their frames with every sum checked, and
// where the stream ends. It changes nothing.
//
// The files that count are one stream, from the one that the newest finished compaction names, or
// from 1.log. Only the last file may end in the middle of a frame, after a power cut or a kill:
// such a torn end is left out, as nobody was promised what it held. Any other part that cannot be
// read is damage, which OnCorruption decides. A later frame header that says that this part was on
// disk tells the two apart.
//
// A kill may leave provisional files after the last one (W1 of log_writer.h). Each of them counts
// if the file before it is complete. After a power cut that may not be so, and then none of the
// rest counts: nobody was told that the disk has them.
//
// A log of format 2 may have marks. They name records of older files that count too, and of files
// N.kept: the newest compaction has left these values where they were. next() gives those files
// first.
//
// A log that began beside data, and whose first compaction has not ended, never held everything.
// The log before it is still there then, and counts instead.
//
// The directory names its newest file (log_newest.h). If that is missing or too short, it is
// damage.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "command_api/changes/record_content.h"
#include "persist/aof/files/log_format.h"
#include "persist/aof/files/log_newest.h"
#include "persist/file_bytes.h"

namespace cobnut::aof {

struct FileFrame {
  uint64_t offset = 0;  // in its file
  FrameHeader header;
  Bytes records;
};

// The frames of one file, whose bytes stay while this object does.
class FrameReader {
 public:
  FrameReader(const FileHeader& header, Bytes file) : salt_(header.salt), file_(file) {}

  // False: the file ends at offset(), or problem() says why no frame can be read there.
  bool next(FileFrame* frame);
  uint64_t offset() const { return offset_; }
  Bytes problem() const { return problem_; }

  // -- at a problem
  // Whether a later frame header says that what stands here was on disk.
  bool was_durable() const;
  // Goes on with the next frame that can be read. False: there is none.
  bool skip();

 private:
  bool header_at(uint64_t offset, FrameHeader* header) const;

  const uint64_t salt_;
  const Bytes file_;
  uint64_t offset_ = FileHeader::kBytes;
  Bytes problem_;
};

// The record that ends a compaction. Its fields are those of FileHeader. `from` is 0 if the frame
// has no such record. A later compaction compares greater.
struct CompactionEnd {
  uint32_t from = 0;
  uint32_t marks = 0;
  auto operator<=>(const CompactionEnd&) const = default;
};
CompactionEnd compaction_in(const FileFrame& frame);

// What is done about damage that is no torn end (option log-corrupt).
enum class OnCorruption : uint8_t {
  kStop,  // it is an error, which names file, offset and choices
  kCut,   // all that follows is left out
  kSkip,  // only the damaged part is
};
struct ReadOptions {
  OnCorruption on_corruption = OnCorruption::kStop;
  bool cuts_torn_end = true;  // else that is an error, too (option aof-load-truncated)
  bool may_fall_back = true;  // to the log before one that never held everything
};

struct StoredFile {
  uint32_t number = 0;
  uint64_t bytes = 0;
  FileHeader header;
  std::string problem;  // why the header cannot be used; empty: it can
};

// Which whole records of one shard in an older file count.
struct ShardMarks {
  MarksContent marks;   // the LogReader owns its bits
  uint16_t db = 0;      // the records are loaded into this database
  int64_t used_ms = 0;  // the last use of the keys that were used since the compaction before
};

// A file whose frames have all been read and verified.
struct CheckedFile {
  uint32_t number = 0;
  FileHeader::Kind kind = FileHeader::Kind::kLog;
  std::string path;
  uint64_t hash_seed = 0;
  std::unique_ptr<FileBytes> bytes;  // the frames point into it
  std::vector<FileFrame> frames;
  bool after_gap = false;  // something before the end of this file was skipped
  // An older file, of which only the marked records count. nullptr: a file of the stream.
  const std::vector<ShardMarks>* marks = nullptr;
  std::vector<size_t> gaps;  // in an older file, the frames that follow a skipped part
};

class LogReader {
 public:
  // Lists the files, and chooses those that count. A missing directory is an empty log.
  static Result<std::unique_ptr<LogReader>> open(const std::string& directory,
                                                 const ReadOptions& how);

  // The next file that counts; nullptr: that was all.
  Result<std::shared_ptr<const CheckedFile>> next();
  Status for_each_file(const std::function<Status(const CheckedFile&)>& visit);  // up to an error

  // The files of the stream that count; none: no log does.
  const std::vector<StoredFile>& files() const { return files_; }
  size_t older_files() const { return older_.size(); }  // how many files the marks name
  uint64_t marked_records() const;
  uint64_t older_bytes() const;
  uint64_t log_id() const { return log_id_; }
  uint32_t from() const { return from_; }    // as in FileHeader, for the newest compaction
  uint32_t marks() const { return marks_; }  // the same
  CompactionEnd newest_compaction() const { return {from_, marks_}; }
  std::string path_of(uint32_t number) const;
  // The files that were found under their provisional names and follow without a gap, in order.
  const std::vector<uint32_t>& provisional() const { return provisional_; }

  // -- after the last file
  // Where the stream ends, in the last of files().
  uint64_t end_offset() const { return end_offset_; }
  // The last checkpoint, if no change follows it, and nothing is missing before it.
  std::optional<ReplicationCheckpoint> checkpoint() const {
    return has_lost_ ? std::nullopt : checkpoint_;
  }
  // Whether the server has stopped gracefully after the last change, and nothing is missing.
  bool ends_cleanly() const { return ends_cleanly_ && !has_lost_ && !has_damage(); }
  // The writer goes on with this number.
  uint32_t next_number() const { return next_number_; }
  const NewestFile& newest() const { return newest_; }  // as the directory names it
  // Files that hold nothing that counts: older than the compaction, or never begun.
  const std::vector<uint32_t>& needless() const { return needless_; }
  std::vector<std::string> needless_kept() const;  // files N.kept that no mark names: their paths
  // Files that hold something, and are left out because of damage before them, or because their log
  // never held everything.
  const std::vector<uint32_t>& left_out() const { return left_out_; }
  // Some damage was left out, as OnCorruption says. The files may still have it.
  bool has_damage() const { return cut_ || skipped_; }
  // What was left out and why, in sentences.
  const std::vector<std::string>& notes() const { return notes_; }
  // Whether damage in this file is passed over, now or since an earlier start.
  bool skips_damage_in(uint32_t number) const {
    return how_.on_corruption == OnCorruption::kSkip || number < newest_.skipped_before;
  }

 private:
  LogReader(const std::string& directory, const ReadOptions& how, const NewestFile& newest)
      : directory_(directory), how_(how), newest_(newest) {}

  Status add_provisional(std::vector<StoredFile>* there);
  Status check_newest(const std::vector<StoredFile>& there);
  Status choose(std::vector<StoredFile> there);
  Status unreadable(uint32_t number, Bytes why) const;
  void drop_unbegun(std::vector<StoredFile>* there);
  void leave_out_newest_log(std::vector<StoredFile>* there);
  Status find_newest_compaction(const std::vector<StoredFile>& there, size_t newest);
  Status read_marks(const std::vector<StoredFile>& there);
  void take_marks(const FileFrame& frame);
  bool is_marked(uint32_t number, FileHeader::Kind kind) const;
  Status choose_from(std::vector<StoredFile> there);
  Status check_place(StoredFile* file);
  Status read_frames(const StoredFile& file, bool may_be_torn, CheckedFile* checked);
  Result<std::shared_ptr<const CheckedFile>> next_older();
  Status read_older(CheckedFile* checked);
  Status older_damaged(const std::string& path, uint64_t offset, Bytes what);
  void follow_checkpoints(const CheckedFile& file);
  uint64_t known_bytes(const StoredFile& file) const;
  void leave_out_rest(uint32_t number);
  Status damaged(uint32_t number, uint64_t offset, Bytes what);
  Status newest_damaged(uint64_t offset, Bytes what);
  Status note_torn_end(const StoredFile& file, Bytes problem);

  const std::string directory_;
  const ReadOptions how_;
  const NewestFile newest_;
  std::vector<StoredFile> files_;
  size_t next_ = 0;  // an index into files_
  uint64_t log_id_ = 0;
  uint32_t from_ = 0;
  uint32_t marks_ = 0;
  struct OlderFile {
    uint32_t number;
    FileHeader::Kind kind;
    std::vector<ShardMarks> marks;
  };
  std::deque<OlderFile> older_;
  std::map<FileName, OlderFile*> older_by_name_;
  size_t next_older_ = 0;
  std::deque<std::string> mark_bits_;
  std::optional<ReplicationCheckpoint> checkpoint_;
  bool ends_cleanly_ = false;
  bool torn_ = false;      // some file has a torn end
  bool has_lost_ = false;  // a part before the end of the stream is missing
  uint64_t end_offset_ = 0;
  uint32_t next_number_ = 1;
  bool has_compaction_ = false;  // the reader has passed the end of the newest compaction
  bool cut_ = false;             // all that follows some damage is left out
  bool skipped_ = false;         // some damage was skipped
  std::vector<uint32_t> provisional_;
  std::vector<uint32_t> needless_;
  std::vector<uint32_t> left_out_;
  std::vector<std::string> notes_;
};

}  // namespace cobnut::aof
