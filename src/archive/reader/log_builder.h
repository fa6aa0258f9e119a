// Turns pieces into the files of a log, and verifies each frame on the way. Its memory is that of
// one piece, however large a frame is.
//
// After the base it leaves out the ends of compactions, and each file names the base's compaction.
// To a start, the later compactions then look like ones that a crash has interrupted: it applies
// their copies, and needs none of their kept files. The files get new salts, since they differ from
// their originals.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "archive/format/objects.h"
#include "archive/format/running_sum.h"
#include "base/descriptor.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

class LogBuilder {
 public:
  // The log ends before the record at `before`, or else before the first frame after `until_ms`.
  struct Stream {
    uint32_t from = 0, marks = 0;
    int64_t until_ms = 0;
    std::optional<aof::LogOffset> before;
  };

  explicit LogBuilder(const aof::LogDirectory& directory) : directory_(directory) {}

  Status add(const std::string& object, const Piece& piece);
  // Whether the pieces so far end with all of this file.
  bool has_read(aof::FileName name, const ArchivedFile& file) const;
  // The next pieces continue the last file. REQUIRES: that is the newest N.log of the base.
  void begin_stream(const Stream& stream) { stream_ = stream; }
  bool is_done() const { return is_done_; }
  int64_t newest_ms() const { return newest_ms_; }
  Status finish();

 private:
  // Each takes what it has read off `bytes`. An error tells of damage.
  Status begin_file(aof::FileName name, Bytes& bytes);
  Status begin_frame(Bytes& bytes);
  Status copy_records(Bytes& bytes);
  Bytes take(Bytes& bytes, uint64_t size);

  void write_at(uint64_t offset, Bytes bytes);
  void write_output();
  void close_file();
  void check(bool succeeded);

  RunningSum sum_;
  const aof::LogDirectory& directory_;
  std::optional<Stream> stream_;
  bool is_done_ = false;
  int64_t newest_ms_ = 0;

  // the original
  aof::FileHeader header_;
  uint64_t read_ = 0;
  aof::FrameHeader frame_;
  uint64_t frame_left_ = 0;
  bool is_shortened_ = false;  // the frame ends at `before`

  // the copy
  Descriptor file_;
  uint64_t salt_ = 0;
  uint64_t written_ = 0;      // `output_` follows
  uint64_t whole_bytes_ = 0;  // up to the end of the last complete frame
  std::string output_;
  Status disk_ = Ok{};
};

}  // namespace cobnut::archive
