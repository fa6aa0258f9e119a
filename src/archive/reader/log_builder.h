// LogBuilder turns pieces into the files of a log, and verifies each frame on the way. It needs the
// memory of one piece, however large a frame is.
//
// The stream may hold compactions that ended after the base, but not their files N.kept. So the
// builder drops the frames that mark their ends, and each file's header names the base's
// compaction. A starting server then takes the later compactions for ones that a crash has
// interrupted: it applies their copies, and needs none of their files N.kept. The files get new
// salts, since they differ from their originals.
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
  // Says how the stream is copied. The log ends before the record at `before`, if that is set, and
  // else before the first frame that is later than `until_ms`.
  struct Stream {
    uint32_t from = 0, marks = 0;  // They describe the base's compaction, for the files' headers.
    int64_t until_ms = 0;
    std::optional<aof::LogOffset> before;
  };

  explicit LogBuilder(const aof::LogDirectory& directory) : directory_(directory) {}

  void set_next_salt(uint64_t salt) { next_salt_ = salt; }  // Otherwise a file gets a random one.
  // Appends a piece to the log. `object` is its name, which an error about damage shows.
  Status add(const std::string& object, const Piece& piece);
  // Returns whether the last piece has completed exactly this file.
  bool has_read(aof::FileName name, const ArchivedFile& file) const;
  // Says that the next pieces belong to the stream, and continue the last file.
  // REQUIRES: the last file was the newest N.log of the base.
  void begin_stream(const Stream& stream) { stream_ = stream; }
  bool is_done() const { return is_done_; }         // The log has reached the wanted point.
  int64_t newest_ms() const { return newest_ms_; }  // No copied frame is later than this.
  bool has_disk_failed() const { return !disk_.ok(); }
  // Appends a frame with these records, if there are any. Then it syncs the last file, and writes
  // the file `newest`, which names it.
  Status finish(Bytes last_records);

 private:
  // Each of these removes what it has read from the front of `bytes`. An error means damage.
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

  // -- the archived file that is being read
  aof::FileHeader header_;
  uint64_t read_ = 0;  // So many of its bytes have been read.
  aof::FrameHeader frame_;
  uint64_t frame_left_ = 0;    // So many bytes of the present frame are still to come.
  bool is_shortened_ = false;  // The present frame is copied only up to `Stream::before`.

  // -- the file that is being written
  Descriptor file_;
  uint64_t salt_ = 0;
  std::optional<uint64_t> next_salt_;
  uint64_t written_ = 0;      // The file has so many bytes, and `output_` holds the next ones.
  uint64_t whole_bytes_ = 0;  // The last complete frame ends at this offset.
  std::string output_;
  Status disk_ = Ok{};  // It keeps the first error of the disk.
};

}  // namespace cobnut::archive
