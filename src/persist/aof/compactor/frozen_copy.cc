#include "persist/aof/compactor/frozen_copy.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/random.h"
#include "keyspace/compression/compressible.h"
#include "persist/aof/compactor/value_parts.h"

namespace cobnut::aof {
namespace {

constexpr size_t kFrozenSliceBytes = 256 << 10;
// The buffer's spare capacity. It covers one slice of the value, even an oversized one, and the
// commands that arrive meanwhile.
constexpr size_t kFrameRoomBytes = 4 * kFrozenSliceBytes;

}  // namespace

bool FrozenCopy::suits(const Entry& entry) {
  return rdb::FrozenValue::suits(entry) && plain_collection_bytes(entry) > kWholeValueBytesMax;
}

FrozenCopy::Form FrozenCopy::form_for(const Entry& entry, uint64_t file_bytes) {
  return plain_collection_bytes(entry) / 2 > file_bytes ? Form::kPieces : Form::kOneFrame;
}

// value_ is a copy-on-write snapshot that reports its memory use to a callback. The callback does
// nothing. Only one value is copied at a time, so the extra memory is at most that value's size.
FrozenCopy::FrozenCopy(const Record& record, const Entry& entry, Form form)
    : form_(form),
      key_(record.key),
      record_(record),
      value_(entry, rdb::Writer(rdb::LongTexts::kPlain), [](int64_t) {}),
      copy_id_(fast_random()) {
  record_.key = key_;
  if (form == Form::kPieces) {
    record_.flags &= Record::kStays;
    return;
  }
  needed_bytes_ = plain_collection_bytes(entry) + kFrameRoomBytes;
  begin_record(frame_.text(), record);
}

bool FrozenCopy::is_urgent() const {
  constexpr size_t kCopiedBytesMax = 2 << 20;
  return value_.copied_bytes() > kCopiedBytesMax;
}

// ---- changes

bool FrozenCopy::is_spoiled_by(const Effects::Change& change) const {
  using Whole = Effects::Change::Whole;
  if (change.whole == Whole::kFlushed) return change.db == record_.db;
  if (change.whole == Whole::kSwapped)
    return change.db == record_.db || change.other_db == record_.db;
  if (change.is_whole()) return true;
  return change.kind == Mutation::Kind::kRemoved && is_key(change.db, change.key.bytes);
}

void FrozenCopy::follow(const Effects& effects, const SideDataList& side_data) {
  for (const Effects::Change& change : effects.changes()) is_spoiled_ |= is_spoiled_by(change);
  std::vector<Bytes> argv;
  for (Bytes rest = effects.records(); !rest.empty() && !is_spoiled_;) {
    const Bytes from = rest;
    Record record;
    ASSERT(read_record(&rest, &argv, &record));
    if (!record.has_key() || !is_key(record.db, record.key_name())) continue;
    const bool is_command = record.kind == Record::Kind::kCommand;
    if (is_command && side_data.of_command(record.argv[0]) != nullptr) continue;
    const Bytes bytes = from.substr(0, from.size() - rest.size());
    is_spoiled_ = !is_command || (record.flags & (Record::kMade | Record::kGone)) != 0 ||
                  record.is_unlogged || record.is_log_only ||
                  (form_ == Form::kOneFrame && changes_.size() + bytes.size() > kChangesBytesMax);
    if (!is_spoiled_ && form_ == Form::kOneFrame) changes_ += bytes;
    has_changes_ = true;
    value_.note_change(bytes.size());
  }
}

// ---- one frame

// Reserves more than is needed, because pages that are never written take no memory.
void FrozenCopy::make_room() {
  std::string& text = frame_.text();
  if (text.capacity() < needed_bytes_) text.reserve(needed_bytes_ + needed_bytes_ / 2);
}

bool FrozenCopy::write_slice(int64_t deadline_us) {
  ASSERT(!is_spoiled_);
  std::string& text = frame_.text();
  rdb::Writer out(std::exchange(text, {}), rdb::LongTexts::kPlain);
  const bool has_more = value_.write_slice(out, kFrozenSliceBytes, deadline_us);
  text = out.take();
  needed_bytes_ = text.size() + changes_.size() + kFrameRoomBytes;
  if (has_more) return true;
  end_record(text, RecordBuffer::kRoomBytes);
  text += changes_;
  frame_.seal();
  return false;
}

// ---- pieces

void FrozenCopy::append(std::string& to, PieceContent piece) {
  piece.copy = copy_id_;
  append_piece(to, record_, piece);
  records_appended_++;
}

void FrozenCopy::append_opening(std::string& to) {
  ASSERT(records_appended_ == 0 && !has_changes_);
  append(to, {.step = PieceContent::Step::kOpen});
}

bool FrozenCopy::append_pieces(std::string& to, int64_t deadline_us) {
  ASSERT(!is_spoiled_ && records_appended_ > 0);
  const auto take = [&](uint32_t first, uint32_t count, Bytes bytes) {
    append(to,
           {.step = PieceContent::Step::kBytes, .first = first, .count = count, .bytes = bytes});
  };
  if (value_.write_pieces(kFrozenSliceBytes, deadline_us, take)) return true;
  append(to, {.step = PieceContent::Step::kClose, .count = value_.pieces()});
  return false;
}

}  // namespace cobnut::aof
