#include "command_api/changes/record_content.h"

#include "base/assert.h"
#include "base/text.h"
#include "command_api/changes/record_bytes.h"

namespace cobnut {
namespace {

using record_bytes::append_fixed;
using record_bytes::append_text;
using record_bytes::Reader;

constexpr char kDigits[] = "0123456789abcdef";

std::string bytes_of_hex(Bytes digits) {
  std::string bytes;
  for (size_t i = 0; i + 1 < digits.size(); i += 2) {
    const size_t high = Bytes(kDigits).find(digits[i]), low = Bytes(kDigits).find(digits[i + 1]);
    ASSERT(high != Bytes::npos && low != Bytes::npos);
    bytes.push_back(static_cast<char>(high << 4 | low));
  }
  return bytes;
}

void append(std::string& to, Record::Kind kind, uint16_t db, const std::string& content) {
  append_record(to, {.kind = kind, .key_index = 0, .db = db, .value = content});
}

}  // namespace

// ---- checkpoints

std::string record_of(const ReplicationCheckpoint& checkpoint) {
  ASSERT_EQ(checkpoint.id.size(), ReplicationCheckpoint::kIdDigits);
  std::string content = bytes_of_hex(checkpoint.id), record;
  append_fixed(content, checkpoint.offset);
  append(record, Record::Kind::kCheckpoint, checkpoint.db, content);
  ASSERT_EQ(record.size(), kCheckpointRecordBytes);
  return record;
}

std::optional<ReplicationCheckpoint> checkpoint_in(const Record& record) {
  if (record.kind != Record::Kind::kCheckpoint) return std::nullopt;
  Reader rest{record.value};
  const Bytes id = rest.raw(ReplicationCheckpoint::kIdDigits / 2);
  ReplicationCheckpoint checkpoint{
      .id = hex_digits({reinterpret_cast<const uint8_t*>(id.data()), id.size()}), .db = record.db};
  checkpoint.offset = rest.fixed<int64_t>();
  if (rest.failed) return std::nullopt;
  return checkpoint;
}

// ---- parts, pieces and marks

void append_part(std::string& to, const Record& record, const PartContent& part) {
  std::string content;
  append_fixed(content, part.first);
  append_fixed(content, part.last);
  content.append(part.members);
  Record whole = record;
  whole.kind = Record::Kind::kPart;
  whole.value = content;
  append_record(to, whole);
}

std::optional<PartContent> part_in(const Record& record) {
  if (record.kind != Record::Kind::kPart) return std::nullopt;
  Reader rest{record.value};
  PartContent part;
  part.first = rest.fixed<uint64_t>();
  part.last = rest.fixed<uint64_t>();
  part.members = rest.bytes;
  if (rest.failed || part.first > part.last) return std::nullopt;
  return part;
}

void append_piece(std::string& to, const Record& record, const PieceContent& piece) {
  Record head = record;
  head.kind = Record::Kind::kPiece;
  head.value = {};
  const size_t begin = begin_record(to, head);
  append_fixed(to, piece.copy);
  append_fixed(to, piece.step);
  append_fixed(to, piece.first);
  append_fixed(to, piece.count);
  record_bytes::append_length(to, piece.bytes.size());
  to.append(piece.bytes);
  end_record(to, begin);
}

std::optional<PieceContent> piece_in(const Record& record) {
  using Step = PieceContent::Step;
  if (record.kind != Record::Kind::kPiece) return std::nullopt;
  Reader rest{record.value};
  PieceContent piece;
  piece.copy = rest.fixed<uint64_t>();
  piece.step = rest.fixed<Step>();
  piece.first = rest.fixed<uint32_t>();
  piece.count = rest.fixed<uint32_t>();
  piece.bytes = rest.text();
  if (rest.failed || piece.step < Step::kOpen || piece.step > Step::kClose ||
      (piece.count == 0) != (piece.step == Step::kOpen))
    return std::nullopt;
  return piece;
}

void append_marks(std::string& to, uint16_t db, const MarksContent& marks) {
  std::string content;
  append_fixed(content, marks.from);
  append_fixed(content, marks.file);
  append_fixed(content, marks.kind);
  append_fixed(content, marks.shards_log2);
  append_fixed(content, marks.shard);
  append_fixed(content, marks.count);
  content.append(marks.counts);
  content.append(marks.used);
  append(to, Record::Kind::kMarks, db, content);
}

std::optional<MarksContent> marks_in(const Record& record) {
  constexpr uint8_t kShardsLog2Max = 14;  // as many as there are slots
  if (record.kind != Record::Kind::kMarks) return std::nullopt;
  Reader rest{record.value};
  MarksContent marks;
  marks.from = rest.fixed<uint32_t>();
  marks.file = rest.fixed<uint32_t>();
  marks.kind = rest.fixed<MarksContent::File>();
  marks.shards_log2 = rest.fixed<uint8_t>();
  marks.shard = rest.fixed<uint16_t>();
  marks.count = rest.fixed<uint32_t>();
  const uint64_t bytes = (uint64_t{marks.count} + 7) / 8;
  marks.counts = rest.raw(bytes);
  marks.used = rest.raw(bytes);
  const bool is_right =
      marks.kind == MarksContent::File::kLog || marks.kind == MarksContent::File::kKept;
  if (rest.failed || !is_right || marks.file == 0 || marks.shards_log2 > kShardsLog2Max ||
      marks.shard >> marks.shards_log2 != 0)
    return std::nullopt;
  return marks;
}

// ---- stores and prefixes

std::optional<StoreContent> store_in(const Record& record) {
  if (record.kind != Record::Kind::kStore) return std::nullopt;
  Reader rest{record.value};
  StoreContent store;
  store.what = rest.fixed<uint8_t>();
  store.number = rest.fixed<uint64_t>();
  store.map = rest.text();
  store.key = rest.text();
  if (rest.failed) return std::nullopt;
  return store;
}

void append_clear(std::string& to, uint16_t db, const ClearContent& clear) {
  std::string content;
  append_text(content, clear.prefix);
  append_fixed(content, static_cast<uint32_t>(clear.longer.size()));
  for (const Bytes longer : clear.longer) append_text(content, longer);
  append(to, Record::Kind::kClear, db, content);
}

std::optional<ClearContent> clear_in(const Record& record) {
  if (record.kind != Record::Kind::kClear) return std::nullopt;
  Reader rest{record.value};
  ClearContent clear{.prefix = rest.text(), .longer = {}};
  const auto count = rest.fixed<uint32_t>();
  for (uint32_t i = 0; i < count && !rest.failed; i++) clear.longer.push_back(rest.text());
  if (rest.failed) return std::nullopt;
  return clear;
}

// ---- renames

Bytes RenameContent::command_name() const {
  if (command == Command::kMove) return "MOVE";
  return command == Command::kRename ? "RENAME" : "RENAMENX";
}

std::string content_of(const RenameContent& rename) {
  std::string content;
  append_fixed(content, rename.command);
  append_fixed(content, rename.to_db);
  append_text(content, rename.from);
  append_text(content, rename.to);
  return content;
}

std::optional<RenameContent> rename_in(const Record& record) {
  using Command = RenameContent::Command;
  if (record.kind != Record::Kind::kRename) return std::nullopt;
  Reader rest{record.value};
  RenameContent rename;
  rename.command = rest.fixed<Command>();
  rename.to_db = rest.fixed<uint16_t>();
  rename.from = rest.text();
  rename.to = rest.text();
  if (rest.failed || rename.command < Command::kRename || rename.command > Command::kMove)
    return std::nullopt;
  const bool is_move = rename.command == Command::kMove;
  if (is_move != (rename.from == rename.to) || is_move == (rename.to_db == record.db))
    return std::nullopt;
  return rename;
}

}  // namespace cobnut
