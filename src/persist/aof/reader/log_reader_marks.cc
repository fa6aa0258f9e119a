// Older files of which the newest compaction has left some records where they were, and
// checkpoints.
#include <sys/stat.h>

#include <bit>
#include <cerrno>
#include <utility>

#include "base/format.h"
#include "command_api/changes/record.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::aof {
namespace {

FileHeader::Kind kind_of(const MarksContent& marks) {
  return marks.kind == MarksContent::File::kLog ? FileHeader::Kind::kLog : FileHeader::Kind::kKept;
}

bool is_copy(const FileFrame& frame) { return (frame.header.flags & FrameHeader::kCompactor) != 0; }

// The checkpoint at the end of these records.
std::optional<ReplicationCheckpoint> last_checkpoint(Bytes records) {
  std::vector<Bytes> argv;
  Record record;
  std::optional<ReplicationCheckpoint> checkpoint;
  while (!records.empty() && read_record(&records, &argv, &record))
    checkpoint = checkpoint_in(record);
  return checkpoint;
}

}  // namespace

// ---- marks

// They stand in frames of the compaction, between the file that its end names and that end.
Status LogReader::read_marks(const std::vector<StoredFile>& there) {
  if (marks_ == 0) return Ok{};
  for (const StoredFile& file : there) {
    if (file.number < marks_ || !file.problem.empty()) continue;
    auto bytes = FileBytes::read(path_of(file.number));
    if (!bytes.ok()) return Error{path_of(file.number) + ": " + bytes.error()};
    FrameReader reader(file.header, (*bytes)->bytes());
    do {
      for (FileFrame frame; reader.next(&frame);) {
        if (compaction_in(frame) == newest_compaction()) return Ok{};
        if (is_copy(frame)) take_marks(frame);
      }
    } while (!reader.problem().empty() && reader.skip());
  }
  return Ok{};
}

// Marks of a compaction that did not end are not of this one.
void LogReader::take_marks(const FileFrame& frame) {
  std::vector<Bytes> argv;
  Record record;
  for (Bytes records = frame.records; !records.empty();) {
    if (!read_record(&records, &argv, &record)) return;
    std::optional<MarksContent> marks = marks_in(record);
    if (!marks || marks->from != from_) continue;
    marks->counts = mark_bits_.emplace_back(marks->counts);
    marks->used = mark_bits_.emplace_back(marks->used);
    OlderFile*& file = older_by_name_[{kind_of(*marks), marks->file}];
    if (file == nullptr) file = &older_.emplace_back(OlderFile{marks->file, kind_of(*marks), {}});
    file->marks.push_back({*marks, record.db, frame.header.now_ms});
  }
}

bool LogReader::is_marked(uint32_t number, FileHeader::Kind kind) const {
  return older_by_name_.contains({kind, number});
}

uint64_t LogReader::older_bytes() const {
  uint64_t bytes = 0;
  for (const OlderFile& older : older_) {
    struct stat file_stat {};
    if (stat((directory_ + "/" + file_name(older.number, older.kind)).c_str(), &file_stat) == 0)
      bytes += static_cast<uint64_t>(file_stat.st_size);
  }
  return bytes;
}

uint64_t LogReader::marked_records() const {
  uint64_t records = 0;
  for (const OlderFile& older : older_) {
    for (const ShardMarks& shard : older.marks) {
      for (const char bits : shard.marks.counts)
        records += static_cast<uint64_t>(std::popcount(static_cast<unsigned char>(bits)));
    }
  }
  return records;
}

std::vector<std::string> LogReader::needless_kept() const {
  std::vector<uint32_t> numbers;
  std::vector<std::string> paths;
  if (numbers_in(directory_, &numbers, FileHeader::Kind::kKept) != 0) return paths;
  for (const uint32_t number : numbers) {
    if (!is_marked(number, FileHeader::Kind::kKept))
      paths.push_back(directory_ + "/" + file_name(number, FileHeader::Kind::kKept));
  }
  return paths;
}

// ---- older files

// Living keys would go with all that follows, so log-corrupt = "cut" does not help.
Status LogReader::older_damaged(const std::string& path, uint64_t offset, Bytes what) {
  const std::string text = formatted("{} is damaged at byte {}: {}", path, offset, what);
  if (how_.on_corruption != OnCorruption::kSkip && newest_.skipped_before == 0) {
    return Error{
        text +
        ". It holds keys that have not changed for long. Put back a copy of the folder; or "
        "start with log-corrupt = \"skip\", which leaves out the damaged part"};
  }
  skipped_ = true;
  notes_.push_back(text + "; this part is skipped");
  return Ok{};
}

// nullptr: nothing of it can be read, and it is left out.
Result<std::shared_ptr<const CheckedFile>> LogReader::next_older() {
  const OlderFile& older = older_[next_older_++];
  auto checked = std::make_shared<CheckedFile>();
  checked->number = older.number;
  checked->kind = older.kind;
  checked->path = directory_ + "/" + file_name(older.number, older.kind);
  checked->marks = &older.marks;
  RETURN_IF_ERROR(read_older(checked.get()));
  if (checked->bytes == nullptr) return std::shared_ptr<const CheckedFile>();
  return std::shared_ptr<const CheckedFile>(std::move(checked));
}

Status LogReader::read_older(CheckedFile* checked) {
  auto bytes = FileBytes::read(checked->path);
  if (!bytes.ok()) return older_damaged(checked->path, 0, bytes.error());
  auto header = decode_file_header((*bytes)->bytes().substr(0, FileHeader::kBytes));
  if (!header.ok()) return older_damaged(checked->path, 0, header.error());
  if (header->number != checked->number || header->kind != checked->kind ||
      header->log_id != log_id_)
    return older_damaged(checked->path, 0, "it belongs to another log");
  checked->hash_seed = header->hash_seed;
  checked->bytes = std::move(*bytes);
  FrameReader reader(*header, checked->bytes->bytes());
  for (;;) {
    for (FileFrame frame; reader.next(&frame);) checked->frames.push_back(frame);
    if (reader.problem().empty()) return Ok{};
    RETURN_IF_ERROR(older_damaged(checked->path, reader.offset(), reader.problem()));
    checked->gaps.push_back(checked->frames.size());
    if (!reader.skip()) return Ok{};
  }
}

// ---- checkpoints

// What a compaction copies is no change. A frame with changes has its checkpoint at its end.
void LogReader::follow_checkpoints(const CheckedFile& file) {
  const FileFrame* changes = nullptr;
  std::optional<ReplicationCheckpoint> alone;  // and after them
  for (const FileFrame& frame : file.frames) {
    if (frame.records.empty()) continue;
    if (!is_copy(frame)) {
      changes = &frame;
      alone.reset();
    } else if (frame.records.size() == kCheckpointRecordBytes) {
      if (std::optional<ReplicationCheckpoint> found = last_checkpoint(frame.records))
        alone = std::move(found);
    }
  }
  if (changes != nullptr) checkpoint_ = last_checkpoint(changes->records);
  if (alone) checkpoint_ = std::move(alone);
}

}  // namespace cobnut::aof
