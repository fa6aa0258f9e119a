#include "persist/aof/reader/log_reader.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/descriptor.h"
#include "base/format.h"
#include "command_api/changes/record.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::aof {
namespace {

constexpr size_t kCompactionRecordBytes = 16;  // alone in its frame
constexpr Bytes kMissing = "the file is missing";
constexpr Bytes kShort = "the end of the file is missing";

// Such a file is whole, but a later version of the server has written it.
bool is_of_later_format(Bytes header) {
  constexpr size_t kSumAt = FileHeader::kBytes - sizeof(uint32_t);
  return header.size() == FileHeader::kBytes && header.starts_with("COBNUTLG") &&
         load_as<uint16_t>(&header[10]) > kFormat &&
         load_as<uint32_t>(&header[kSumAt]) == sum_of(header.substr(0, kSumAt));
}

// A file that was made, and in which nothing was written before the server ended.
bool is_unbegun(const std::string& path) {
  auto file = FileBytes::read(path);
  if (!file.ok()) return false;
  const Bytes bytes = (*file)->bytes();
  return bytes.size() <= FileHeader::kBytes ||
         bytes.find_first_not_of('\0', FileHeader::kBytes) == Bytes::npos;
}

Result<StoredFile> look_at(const std::string& path, uint32_t number,
                           FileHeader::Kind kind = FileHeader::Kind::kLog) {
  StoredFile found;
  found.number = number;
  char bytes[FileHeader::kBytes];
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat file_stat {};
  const bool opened = file.is_open() && fstat(file.get(), &file_stat) == 0;
  const ssize_t got = opened ? pread(file.get(), bytes, sizeof bytes, 0) : -1;
  if (got < 0) return Error{"cannot read " + path + ": " + strerror(errno)};
  found.bytes = static_cast<uint64_t>(file_stat.st_size);
  const Bytes head(bytes, static_cast<size_t>(got));
  auto header = decode_file_header(head);
  if (header.ok() && header->number == number && header->kind == kind) {
    found.header = *header;
  } else if (header.ok()) {
    found.problem = "it was " + file_name(header->number, header->kind) + " once";
  } else if (is_of_later_format(head)) {
    return Error{path + ": " + header.error()};
  } else {
    found.problem = header.error();
  }
  return found;
}

bool follows_without_gap(const StoredFile& file, const FileHeader& previous, Bytes previous_bytes) {
  if (!file.problem.empty() || file.header.log_id != previous.log_id) return false;
  const bool knows_size = (file.header.flags & FileHeader::kAfterFailedSync) == 0;
  if (knows_size && file.header.previous_file_bytes != previous_bytes.size()) return false;
  FrameReader reader(previous, previous_bytes);
  for (FileFrame frame; reader.next(&frame);) continue;
  return reader.problem().empty();
}

}  // namespace

// -- one file

bool FrameReader::header_at(uint64_t offset, FrameHeader* header) const {
  return offset + FrameHeader::kBytes <= file_.size() &&
         decode_frame_header(file_.substr(offset, FrameHeader::kBytes), salt_, offset, header);
}

bool FrameReader::next(FileFrame* frame) {
  problem_ = {};
  if (offset_ >= file_.size()) return false;
  if (!header_at(offset_, &frame->header)) {
    problem_ = "no whole frame header is there";
    return false;
  }
  const uint64_t records_at = offset_ + FrameHeader::kBytes;
  if (frame->header.bytes > file_.size() - records_at) {
    problem_ = "the frame goes on after the end of the file";
    return false;
  }
  frame->offset = offset_;
  frame->records = file_.substr(records_at, frame->header.bytes);
  if (sum_of(frame->records) != frame->header.records_sum) {
    problem_ = "the sum of the frame's records is wrong";
    return false;
  }
  offset_ = records_at + frame->header.bytes;
  return true;
}

bool FrameReader::was_durable() const {
  FrameHeader header;
  for (uint64_t at = offset_ + kUnit; at < file_.size(); at += kUnit) {
    if (header_at(at, &header) && uint64_t{header.durable} * kUnit > offset_) return true;
  }
  return false;
}

bool FrameReader::skip() {
  FrameHeader header;
  uint64_t at = offset_ + kUnit;
  if (header_at(offset_, &header) && header.bytes < file_.size() - offset_)
    at = offset_ + FrameHeader::kBytes + header.bytes;
  for (; at < file_.size(); at += kUnit) {
    if (!header_at(at, &header)) continue;
    offset_ = at;
    return true;
  }
  return false;
}

CompactionEnd compaction_in(const FileFrame& frame) {
  std::vector<Bytes> argv;
  Record record;
  Bytes records = frame.records;
  const bool is_compaction = records.size() == kCompactionRecordBytes &&
                             read_record(&records, &argv, &record) &&
                             record.kind == Record::Kind::kCompaction;
  return is_compaction ? CompactionEnd{record.from, record.marks} : CompactionEnd{};
}

// -- which files count

Result<std::unique_ptr<LogReader>> LogReader::open(const std::string& directory,
                                                   const ReadOptions& how) {
  auto newest = read_newest(directory);  // before the files: a server may write on meanwhile
  RETURN_IF_ERROR(newest);
  std::vector<uint32_t> numbers;
  if (const int error = numbers_in(directory, &numbers); error != 0 && error != ENOENT)
    return Error{"cannot read the folder " + directory + ": " + strerror(error)};
  std::unique_ptr<LogReader> reader(new LogReader(directory, how, *newest));
  std::vector<StoredFile> there;
  for (const uint32_t number : numbers) {
    auto file = look_at(reader->path_of(number), number);
    RETURN_IF_ERROR(file);
    there.push_back(std::move(*file));
  }
  RETURN_IF_ERROR(reader->add_provisional(&there));
  RETURN_IF_ERROR(reader->choose(std::move(there)));
  return reader;
}

// A start, or a server that runs, may have given a provisional file its final name since open().
std::string LogReader::path_of(uint32_t number) const {
  std::string path = directory_ + "/" + file_name(number);
  if (std::ranges::binary_search(provisional_, number) && access(path.c_str(), F_OK) != 0)
    path += kProvisionalSuffix;
  return path;
}

Status LogReader::add_provisional(std::vector<StoredFile>* there) {
  while (!there->empty() && there->back().problem.empty()) {
    const StoredFile& last = there->back();
    const std::string path = directory_ + "/" + provisional_name(last.number + 1);
    if (access(path.c_str(), F_OK) != 0) break;
    auto next = look_at(path, last.number + 1);
    if (!next.ok() && access(path.c_str(), F_OK) != 0) break;
    RETURN_IF_ERROR(next);
    auto bytes = FileBytes::read(path_of(last.number));
    if (!bytes.ok()) return Error{path_of(last.number) + ": " + bytes.error()};
    if (!follows_without_gap(*next, last.header, (*bytes)->bytes())) {
      notes_.push_back(path + " is skipped: it or the file before it is incomplete");
      break;
    }
    provisional_.push_back(next->number);
    there->push_back(std::move(*next));
  }
  return Ok{};
}

Status LogReader::damaged(uint32_t number, uint64_t offset, Bytes what) {
  const std::string text = formatted("{} is damaged at byte {}: {}", path_of(number), offset, what);
  switch (skips_damage_in(number) ? OnCorruption::kSkip : how_.on_corruption) {
    case OnCorruption::kStop:
      return Error{text +
                   ". Put back a copy of the folder; or start with log-corrupt = \"skip\", which "
                   "leaves out the damaged part, or \"cut\", which leaves out all that follows. "
                   "`cobnut --check-log " +
                   directory_ + "` shows what each would keep"};
    case OnCorruption::kCut:
      cut_ = true;
      notes_.push_back(text + "; it and all that follows is skipped");
      return Ok{};
    case OnCorruption::kSkip:
      skipped_ = true;
      notes_.push_back(text + "; this part is skipped");
  }
  return Ok{};
}

// Only the directory's name of the newest file tells of this damage. That may be the name of a
// newer log than the one that is there: a copy that an earlier version made has none of its own.
Status LogReader::newest_damaged(uint64_t offset, Bytes what) {
  Status seen = damaged(newest_.number, offset, what);
  if (seen.ok()) return seen;
  const std::string path = directory_ + "/" + kNewestName;
  std::string text = seen.error() + ". " + path + " tells what was there";
  text += ". If the .log files are a whole older copy that was put back, delete " + path;
  return Error{std::move(text)};
}

// Without any header nobody knows which files belong together, nor how to check their frames. So
// OnCorruption has no choice.
Status LogReader::unreadable(uint32_t number, Bytes why) const {
  return Error{path_of(number) + " is damaged at byte 0: " + std::string(why) +
               ". No file of the log has a header that can be read, so log-corrupt can't help. Put "
               "back a copy of the folder, such as one that BACKUP has made; or move the folder "
               "away, to start with what Redis's files or dump.rdb hold, or else without keys"};
}

// A file that the directory names was begun, even if it is empty now.
void LogReader::drop_unbegun(std::vector<StoredFile>* there) {
  while (!there->empty() && !there->back().problem.empty() &&
         there->back().number > newest_.number && is_unbegun(path_of(there->back().number))) {
    needless_.push_back(there->back().number);
    there->pop_back();
  }
}

// With less than the disk once had of it, it may not even tell which files count.
Status LogReader::check_newest(const std::vector<StoredFile>& there) {
  const auto newest = std::ranges::find(there, newest_.number, &StoredFile::number);
  const bool is_short = newest != there.end() && newest->bytes < newest_.bytes;
  if (!is_short || !newest->problem.empty() || how_.on_corruption != OnCorruption::kStop)
    return Ok{};
  return newest_damaged(newest->bytes, kShort);
}

Status LogReader::choose(std::vector<StoredFile> there) {
  RETURN_IF_ERROR(check_newest(there));
  for (;;) {
    drop_unbegun(&there);
    if (there.empty()) {
      const bool had_files = newest_.number != 0 && how_.may_fall_back;
      return had_files ? unreadable(newest_.number, kMissing) : Ok{};
    }
    size_t newest = there.size();
    while (newest > 0 && !there[newest - 1].problem.empty()) newest--;
    if (newest == 0) return unreadable(there.back().number, there.back().problem);
    const FileHeader& header = there[--newest].header;
    log_id_ = header.log_id;
    from_ = header.from;
    marks_ = header.marks;
    RETURN_IF_ERROR(find_newest_compaction(there, newest));
    const bool never_held_all =
        from_ == 0 && std::ranges::any_of(there, [&](const StoredFile& file) {
          return file.header.log_id == log_id_ && file.number > newest_.number &&
                 (file.header.flags & FileHeader::kBesideData) != 0;
        });
    if (!never_held_all) {
      RETURN_IF_ERROR(read_marks(there));
      return choose_from(std::move(there));
    }
    leave_out_newest_log(&there);
  }
}

// A log that never held everything. What is left in `there` is what there was when it began.
void LogReader::leave_out_newest_log(std::vector<StoredFile>* there) {
  const auto is_readable = [](const StoredFile& file) { return file.problem.empty(); };
  auto first =
      std::ranges::find(*there, log_id_, [](const StoredFile& file) { return file.header.log_id; });
  std::string note = "the AOF from " + path_of(first->number) +
                     " on does not count: the server ended before it held all keys";
  if (how_.may_fall_back && std::any_of(there->begin(), first, is_readable)) {
    note += ". Loading the previous AOF, which ends with " + file_name((first - 1)->number);
  } else {
    first = there->begin();
  }
  notes_.push_back(std::move(note));
  for (auto file = first; file != there->end(); file++) left_out_.push_back(file->number);
  there->erase(first, there->end());
  log_id_ = from_ = marks_ = 0;
}

// The header of the newest file does not know a compaction that has finished since.
Status LogReader::find_newest_compaction(const std::vector<StoredFile>& there, size_t newest) {
  for (size_t i = newest + 1; i-- > 0;) {
    if (there[i].header.log_id != log_id_) return Ok{};
    const std::string path = path_of(there[i].number);
    auto file = FileBytes::read(path);
    if (!file.ok()) return Error{path + ": " + file.error()};
    FrameReader reader(there[i].header, (*file)->bytes());
    FileFrame frame;
    bool has_frames = false;
    do {
      while (reader.next(&frame)) {
        has_frames = true;
        if (const CompactionEnd compaction = compaction_in(frame);
            compaction > newest_compaction()) {
          from_ = compaction.from;
          marks_ = compaction.marks;
        }
      }
    } while (!reader.problem().empty() && how_.on_corruption != OnCorruption::kCut &&
             reader.was_durable() && reader.skip());
    if (has_frames) return Ok{};
  }
  return Ok{};
}

// No number may be missing after the first one.
Status LogReader::choose_from(std::vector<StoredFile> there) {
  const uint32_t first = std::max(from_, 1u);
  next_number_ = first;
  has_compaction_ = from_ == 0;
  for (StoredFile& file : there) {
    if (file.number < first) {
      if (!is_marked(file.number, FileHeader::Kind::kLog)) needless_.push_back(file.number);
      continue;
    }
    if (!cut_) {
      RETURN_IF_ERROR(check_place(&file));
    }
    if (cut_) {
      left_out_.push_back(file.number);
      continue;
    }
    next_number_ = file.number + 1;
    if (file.problem.empty()) files_.push_back(std::move(file));
  }
  if (cut_ || next_number_ > newest_.number) return Ok{};
  Status seen = newest_damaged(0, kMissing);
  cut_ = false;  // nothing follows it
  return seen;
}

Status LogReader::check_place(StoredFile* file) {
  if (file->number != next_number_) {
    Status seen = damaged(next_number_, 0, kMissing);
    if (!seen.ok() || cut_) return seen;
  }
  if (file->problem.empty() && file->header.log_id != log_id_)
    file->problem = "it belongs to another log";
  return file->problem.empty() ? Ok{} : damaged(file->number, 0, file->problem);
}

// -- the stream

Result<std::shared_ptr<const CheckedFile>> LogReader::next() {
  while (next_older_ < older_.size()) {
    auto older = next_older();
    if (!older.ok() || *older != nullptr) return older;
  }
  if (next_ == files_.size()) {
    const bool whole = !files_.empty() && (has_compaction_ || skipped_);
    if (log_id_ == 0 || whole) return std::shared_ptr<const CheckedFile>();
    return Error{"the log in " + directory_ +
                 " ends before it holds all keys. Put back a copy of the folder; or start with "
                 "log-corrupt = \"skip\", which brings back the keys that are there"};
  }
  const StoredFile& file = files_[next_++];
  // Before a file is begun, the one before it is on disk, unless the disk had failed.
  const bool may_be_torn =
      next_ == files_.size() || (files_[next_].header.flags & FileHeader::kAfterFailedSync) != 0;
  auto checked = std::make_shared<CheckedFile>();
  checked->number = file.number;
  checked->path = path_of(file.number);
  checked->hash_seed = file.header.hash_seed;
  auto bytes = FileBytes::read(path_of(file.number));
  if (!bytes.ok()) return Error{path_of(file.number) + ": " + bytes.error()};
  checked->bytes = std::move(*bytes);
  RETURN_IF_ERROR(read_frames(file, may_be_torn, checked.get()));
  checked->after_gap = skipped_;
  has_lost_ |= skipped_ || (torn_ && next_ != files_.size());
  follow_checkpoints(*checked);
  ends_cleanly_ = !checked->frames.empty() &&
                  (checked->frames.back().header.flags & FrameHeader::kCleanEnd) != 0;
  return std::shared_ptr<const CheckedFile>(std::move(checked));
}

Status LogReader::for_each_file(const std::function<Status(const CheckedFile&)>& visit) {
  for (;;) {
    auto file = next();
    RETURN_IF_ERROR(file);
    if (*file == nullptr) return Ok{};
    RETURN_IF_ERROR(visit(**file));
  }
}

Status LogReader::read_frames(const StoredFile& file, bool may_be_torn, CheckedFile* checked) {
  FrameReader reader(file.header, checked->bytes->bytes());
  const uint64_t known = known_bytes(file);
  for (;;) {
    for (FileFrame frame; reader.next(&frame);) {
      checked->frames.push_back(frame);
      has_compaction_ = has_compaction_ || compaction_in(frame) == newest_compaction();
    }
    end_offset_ = reader.offset();
    if (reader.problem().empty() && file.bytes >= known) return Ok{};
    if (reader.problem().empty()) {
      Status seen = damaged(file.number, file.bytes, kShort);
      if (cut_) leave_out_rest(file.number);
      return seen;
    }
    if (may_be_torn && reader.offset() >= known && !reader.was_durable()) {
      RETURN_IF_ERROR(note_torn_end(file, reader.problem()));
      break;
    }
    RETURN_IF_ERROR(damaged(file.number, reader.offset(), reader.problem()));
    if (cut_) break;
    if (!reader.skip()) return Ok{};
  }
  leave_out_rest(file.number);
  return Ok{};
}

// So many bytes of the file were on disk, as the next file says, or the directory of the newest
// one. 0: unknown.
uint64_t LogReader::known_bytes(const StoredFile& file) const {
  if (next_ == files_.size()) return file.number == newest_.number ? newest_.bytes : 0;
  const FileHeader& next = files_[next_].header;
  return next.number == file.number + 1 ? next.previous_file_bytes : 0;
}

// What follows this file does not count.
void LogReader::leave_out_rest(uint32_t number) {
  for (; files_.size() > next_; files_.pop_back()) left_out_.push_back(files_.back().number);
  next_number_ = number + 1;
}

Status LogReader::note_torn_end(const StoredFile& file, Bytes problem) {
  const uint64_t lost = file.bytes - std::min(file.bytes, end_offset_);
  const std::string text = formatted("{} ends in the middle of a write at byte {}: {}",
                                     path_of(file.number), end_offset_, problem);
  if (!how_.cuts_torn_end) {
    return Error{formatted("{}. To start without its last {} bytes, set aof-load-truncated to yes",
                           text, lost)};
  }
  torn_ = true;
  notes_.push_back(formatted("{}; its last {} bytes are skipped", text, lost));
  return Ok{};
}

}  // namespace cobnut::aof
