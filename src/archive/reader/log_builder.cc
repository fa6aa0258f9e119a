#include "archive/reader/log_builder.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "archive/format/manifest_text.h"
#include "base/files.h"
#include "base/random.h"
#include "persist/aof/files/log_newest.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::archive {

using aof::FileHeader;
using aof::FrameHeader;

Status LogBuilder::add(const std::string& object, const Piece& piece) {
  Bytes bytes = piece.bytes;
  Status sound = Ok{};
  if (piece.offset == 0) {
    sound = begin_file(piece.file, bytes);
  } else if (piece.file != aof::FileName{header_.kind, header_.number} || piece.offset != read_) {
    sound = Error{"it does not continue the piece before"};
  }
  while (sound.ok() && !bytes.empty() && !is_done_)
    sound = frame_left_ == 0 ? begin_frame(bytes) : copy_records(bytes);
  if (!sound.ok()) return damaged(object, sound.error());
  write_output();
  return disk_;
}

bool LogBuilder::has_read(aof::FileName name, const ArchivedFile& file) const {
  return name == aof::FileName{header_.kind, header_.number} && file.salt == header_.salt &&
         file.end == read_ && frame_left_ == 0;
}

Status LogBuilder::finish(Bytes last_records) {
  if (!last_records.empty()) {
    const FrameHeader frame{.bytes = last_records.size(),
                            .records_sum = aof::sum_of(last_records),
                            .now_ms = newest_ms_};
    write_at(whole_bytes_, encode(frame, salt_, whole_bytes_).append(last_records));
    whole_bytes_ += FrameHeader::kBytes + last_records.size();
  }
  close_file();
  errno = aof::write_newest(directory_.descriptor(), {header_.number, whole_bytes_});
  check(errno == 0);
  return disk_;
}

// ---- reading

Bytes LogBuilder::take(Bytes& bytes, uint64_t size) {
  const Bytes taken = bytes.substr(0, size);
  bytes.remove_prefix(taken.size());
  read_ += taken.size();
  return taken;
}

Status LogBuilder::begin_file(aof::FileName name, Bytes& bytes) {
  constexpr int kFileMode = 0640;
  Result<FileHeader> next = aof::decode_file_header(bytes);
  RETURN_IF_ERROR(next);
  const bool continues = next->kind == header_.kind && next->number == header_.number + 1 &&
                         next->log_id == header_.log_id && next->previous_file_bytes == read_;
  if (name != aof::FileName{next->kind, next->number} || frame_left_ != 0 ||
      (stream_ && !continues))
    return Error{"it does not continue the file before"};
  close_file();
  header_ = *next;
  salt_ = std::exchange(next_salt_, std::nullopt).value_or(secure_random());
  next->salt = salt_;
  next->format = aof::kFormat;
  if (stream_) {
    next->from = stream_->from;
    next->marks = stream_->marks;
    next->previous_file_bytes = whole_bytes_;
  }
  file_.reset(openat(directory_.descriptor(), aof::file_name(name.number, name.kind).c_str(),
                     O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kFileMode));
  check(file_.is_open());
  read_ = written_ = 0;
  whole_bytes_ = take(bytes, FileHeader::kBytes).size();
  output_.reserve(Piece::kBytesMax);
  output_ += encode(*next);
  return Ok{};
}

Status LogBuilder::begin_frame(Bytes& bytes) {
  if (!aof::decode_frame_header(bytes, header_.salt, read_, &frame_))
    return Error{"a frame header has a wrong checksum"};
  take(bytes, FrameHeader::kBytes);
  if (stream_) {
    const std::optional<aof::LogOffset>& before = stream_->before;
    is_shortened_ = before && *before < aof::LogOffset{header_.number, read_ + frame_.bytes};
    if (is_shortened_) frame_.bytes = std::min(frame_.bytes, beyond(before->byte, read_));
    is_done_ = !before && frame_.now_ms > stream_->until_ms;
    if (is_done_) return Ok{};
    const Bytes records = bytes.substr(0, frame_.bytes);
    if (aof::compaction_in({0, frame_, records}).from != 0 &&
        aof::sum_of(records) == frame_.records_sum) {
      take(bytes, frame_.bytes);
      return Ok{};
    }
  }
  frame_left_ = frame_.bytes;
  output_.append(FrameHeader::kBytes, '\0');
  return copy_records(bytes);
}

// A frame's header holds the checksum of its records, so it is written after the last of them.
Status LogBuilder::copy_records(Bytes& bytes) {
  const Bytes records = take(bytes, frame_left_);
  output_ += records;
  frame_left_ -= records.size();
  if (frame_left_ > 0) {
    sum_.add(records);
    return Ok{};
  }
  const uint32_t sum = sum_.finish(records);
  if (sum != frame_.records_sum && !is_shortened_) return Error{"a frame has a wrong checksum"};
  frame_.records_sum = sum;
  frame_.durable = 0;  // The next file, or `newest`, vouches for the whole file.
  const std::string header = encode(frame_, salt_, whole_bytes_);
  if (whole_bytes_ < written_) {
    write_at(whole_bytes_, header);
  } else {
    header.copy(&output_[whole_bytes_ - written_], header.size());
  }
  whole_bytes_ = written_ + output_.size();
  newest_ms_ = std::max(newest_ms_, frame_.now_ms);
  is_done_ = is_shortened_;
  return Ok{};
}

// ---- writing

void LogBuilder::write_at(uint64_t offset, Bytes bytes) {
  check(lseek(file_.get(), static_cast<off_t>(offset), SEEK_SET) >= 0 &&
        write_all(file_.get(), bytes));
}

void LogBuilder::write_output() {
  write_at(written_, output_);
  written_ += output_.size();
  output_.clear();
}

// The archive of a killed server may end inside a large frame. So the file is truncated after its
// last complete frame.
void LogBuilder::close_file() {
  if (!file_.is_open()) return;
  check(ftruncate(file_.get(), static_cast<off_t>(whole_bytes_)) == 0 &&
        fdatasync(file_.get()) == 0);
  file_.reset();
}

void LogBuilder::check(bool succeeded) {
  if (!succeeded && disk_.ok())
    disk_ = Error{"cannot write to " + directory_.path() + ": " + strerror(errno)};
}

}  // namespace cobnut::archive
