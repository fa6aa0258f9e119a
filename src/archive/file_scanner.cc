#include "archive/file_scanner.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "base/yield.h"
#include "command_api/changes/record_head.h"
#include "server_state/replica_set_records.h"

namespace cobnut::archive {
namespace {

constexpr uint64_t kReadStepBytes = 128 << 10;   // A step is scanned while the CPU's cache has it.
constexpr uint64_t kKeylessBytesMax = 64 << 10;  // No flush or group's roster is longer.

bool is_about_group(const Record& command) {
  return command.argv[0] == ReplicaSetRecords::kCommand && command.argv.size() > 1 &&
         !command.argv[1].starts_with(ReplicaSetRecords::kIndexPrefix);
}

void note_if_flush(const Record& command, Flush flush, std::vector<Flush>& flushes) {
  const bool is_flushdb = equal_ignore_case(command.argv[0], "flushdb");
  if (!is_flushdb && !equal_ignore_case(command.argv[0], "flushall")) return;
  if (is_flushdb) flush.db = command.db;
  if (flushes.size() < History::kFlushesMax) flushes.push_back(flush);
}

}  // namespace

Status FileScanner::open(aof::LogTail& tail, aof::FileName name, uint64_t size_max) {
  close();
  Result<int> opened = tail.open(name);
  RETURN_IF_ERROR(opened);
  return take(*opened, name, size_max);
}

Status FileScanner::take(int file, aof::FileName name, uint64_t size_max) {
  close();
  file_.reset(file);
  name_ = name;
  struct stat about {};
  char bytes[aof::FileHeader::kBytes];
  if (fstat(file, &about) != 0 || pread(file, bytes, sizeof bytes, 0) != sizeof bytes)
    return damage_at(0);
  size_ = size_max == UINT64_MAX ? static_cast<uint64_t>(about.st_size) : size_max;
  Result<aof::FileHeader> decoded = aof::decode_file_header({bytes, sizeof bytes});
  if (!decoded.ok() || name != aof::FileName{decoded->kind, decoded->number}) return damage_at(0);
  header_ = *decoded;
  return Ok{};
}

void FileScanner::close() {
  file_.reset();
  buffer_begin_ = buffer_end_ = 0;
}

Result<Bytes> FileScanner::read(uint64_t offset, uint64_t size) {
  const uint64_t end = offset + size;
  if (offset < buffer_begin_ || offset > buffer_end_ || end > buffer_begin_ + Piece::kBytesMax)
    buffer_begin_ = buffer_end_ = offset;
  while (buffer_end_ < end) {
    const uint64_t filled = buffer_end_ - buffer_begin_;
    const uint64_t step = std::min(kReadStepBytes, Piece::kBytesMax - filled);
    buffer_.reserve(Piece::kBytesMax);
    buffer_.resize(std::max(buffer_.size(), filled + step));
    const ssize_t got = pread(file_.get(), &buffer_[filled], step, static_cast<off_t>(buffer_end_));
    if (got <= 0) return damage_at(buffer_end_);
    buffer_end_ += static_cast<uint64_t>(got);
    yield_core();
  }
  return Bytes(&buffer_[offset - buffer_begin_], size);
}

Result<FileScanner::Frames> FileScanner::scan(uint64_t offset, uint64_t bytes_max) {
  constexpr uint64_t kHeaderBytes = aof::FrameHeader::kBytes;
  const uint64_t first = std::max<uint64_t>(offset, aof::FileHeader::kBytes);
  // This read makes the buffer begin at `offset`, where the piece will begin.
  if (!read(offset, first - offset).ok()) return damage_at(offset);
  Frames found;
  found.end = first;
  while (found.end < size_) {
    const uint64_t records = found.end + kHeaderBytes;
    Result<Bytes> bytes = read(found.end, kHeaderBytes);
    aof::FrameHeader frame;
    if (!bytes.ok() || !aof::decode_frame_header(*bytes, header_.salt, found.end, &frame) ||
        records > size_ || frame.bytes > size_ - records)
      return damage_at(found.end);
    if (found.end != first && records + frame.bytes - offset > bytes_max) break;
    RETURN_IF_ERROR(verify_records(records, frame));
    const bool holds_copies = (frame.flags & aof::FrameHeader::kCompactor) != 0;
    RETURN_IF_ERROR(holds_copies ? scan_copies(records, frame, found)
                                 : scan_records(records, frame, found));
    found.end = records + frame.bytes;
  }
  return found;
}

Status FileScanner::verify_records(uint64_t begin, const aof::FrameHeader& frame) {
  for (uint64_t done = 0;;) {
    Result<Bytes> part = read(begin + done, std::min(frame.bytes - done, kReadStepBytes));
    RETURN_IF_ERROR(part);
    done += part->size();
    if (done == frame.bytes)
      return sum_.finish(*part) == frame.records_sum ? Status(Ok{}) : damage_at(begin);
    sum_.add(*part);
  }
}

// Finds the changes and flushes in a frame. If a record has a key, only its head is read.
Status FileScanner::scan_records(uint64_t begin, const aof::FrameHeader& frame, Frames& found) {
  uint64_t atomic_from = begin;
  std::vector<Bytes> argv;
  for (uint64_t at = begin; at < begin + frame.bytes;) {
    const bool is_buffered = at >= buffer_begin_ && at + RecordHead::kBytes <= buffer_end_;
    if (!is_buffered && !read(at, RecordHead::kBytes).ok()) return damage_at(at);
    const RecordHead head = head_of_record(&buffer_[at - buffer_begin_]);
    if (head.bytes == 0) return damage_at(at);
    if (!head.is_joined) atomic_from = at;
    bool is_change = head.kind != Record::Kind::kCheckpoint;
    if (head.kind == Record::Kind::kCommand && head.key_index == 0 &&
        head.bytes <= kKeylessBytesMax) {
      Result<Bytes> bytes = read(at, head.bytes);
      Record command;
      if (!bytes.ok() || !read_record(&*bytes, &argv, &command)) return damage_at(at);
      note_if_flush(command, {frame.now_ms, {}, {name_.number, atomic_from}}, found.flushes);
      is_change = !is_about_group(command);
    }
    if (is_change) found.changed_ms = std::max(found.changed_ms, frame.now_ms);
    at += head.bytes;
  }
  return Ok{};
}

// The end of a compaction is alone in a small frame.
Status FileScanner::scan_copies(uint64_t begin, const aof::FrameHeader& frame, Frames& found) {
  if (frame.bytes > kReadStepBytes) return Ok{};
  Result<Bytes> records = read(begin, frame.bytes);
  RETURN_IF_ERROR(records);
  found.compaction = std::max(found.compaction, aof::compaction_in({0, frame, *records}));
  return Ok{};
}

Error FileScanner::damage_at(uint64_t offset) {
  has_found_damage_ = true;
  return Error{formatted("the AOF file {} is damaged or unreadable at byte {}",
                         aof::file_name(name_.number, name_.kind), offset)};
}

}  // namespace cobnut::archive
