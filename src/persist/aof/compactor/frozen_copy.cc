#include "persist/aof/compactor/frozen_copy.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "persist/aof/compactor/value_parts.h"

namespace cobnut::aof {
namespace {

constexpr size_t kFrozenSliceBytes = 128 << 10;
// For one slice, its last block, and the changes that arrive before it.
constexpr size_t kFrameRoomBytes = 4 * kFrozenSliceBytes;

}  // namespace

bool FrozenCopy::suits(const Entry& entry) {
  return rdb::FrozenValue::suits(entry) && entry.collection()->bytes() > kWholeValueBytesMax;
}

// Nothing is charged: the walk has one copy at a time, which keeps each old block at most once.
FrozenCopy::FrozenCopy(const Record& record, const Entry& entry)
    : db_(record.db),
      key_(record.key),
      value_(entry, rdb::Writer(rdb::LongTexts::kPlain), [](int64_t) {}),
      needed_bytes_(entry.collection()->bytes() + kFrameRoomBytes) {
  begin_record(frame_.text(), record);
}

bool FrozenCopy::is_spoiled_by(const Effects::Change& change) const {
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
                  changes_.size() + bytes.size() > kChangesBytesMax;
    if (!is_spoiled_) changes_ += bytes;
  }
}

// Pages that are never written cost nothing, so it asks for more than it needs.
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

}  // namespace cobnut::aof
