#include "command_api/changes/record.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "command_api/changes/record_bytes.h"
#include "command_api/changes/record_content.h"

namespace cobnut {
namespace {

constexpr size_t kUnit = 8;         // bytes: records are multiples of it
constexpr size_t kHeaderBytes = 8;  // size, kind and flags, key argument, database
constexpr unsigned kFlagsShift = 4;
// These stand in the field of the database, whose number takes at most 12 bits.
constexpr uint16_t kUnloggedBit = 1 << 15;
constexpr uint16_t kLogOnlyBit = 1 << 14;
constexpr uint16_t kMapTtlBit = 1 << 13;

using record_bytes::append_fixed;
using record_bytes::append_length;
using record_bytes::append_text;
using record_bytes::bytes_of_length;
using record_bytes::put_length;
using record_bytes::Reader;

// The field of the database, as the log has it.
uint16_t logged_database(const Record& record) {
  return record.has_map_ttl ? record.db | kMapTtlBit : record.db;
}

// The header of a record, with a size of 0.
uint64_t record_header(const Record& record) {
  const uint64_t kind = static_cast<uint64_t>(record.kind) | uint64_t{record.flags} << kFlagsShift;
  const uint64_t key_index =
      record.last_use_s == Record::kNoLastUse ? record.frequency : record.key_index;
  const uint64_t database = uint64_t{logged_database(record)} |
                            (record.is_unlogged ? kUnloggedBit : 0u) |
                            (record.is_log_only ? kLogOnlyBit : 0u);
  return kind << 32 | key_index << 40 | database << 48;
}

// Grows the string once for all arguments. False: the record is so long that zeroing its room would
// cost more than that saves, and nothing was appended.
bool append_short_command(std::string& to, const Record& record) {
  constexpr size_t kShortBytesMax = 1024;
  size_t bytes = kHeaderBytes + bytes_of_length(record.argv.size());
  for (const Bytes& arg : record.argv) bytes += bytes_of_length(arg.size()) + arg.size();
  if (bytes > kShortBytesMax) return false;
  const size_t begin = to.size(), units = (bytes + kUnit - 1) / kUnit;
  to.append(units * kUnit, '\0');
  const uint64_t header = record_header(record) | units;
  memcpy(&to[begin], &header, sizeof header);
  char* at = put_length(&to[begin + kHeaderBytes], record.argv.size());
  for (const Bytes& arg : record.argv)
    at = std::copy_n(arg.data(), arg.size(), put_length(at, arg.size()));
  return true;
}

bool read_record_argv(Reader& rest, std::vector<Bytes>* argv, Record* record) {
  const uint64_t count = rest.length();
  argv->clear();
  for (uint64_t i = 0; i < count && !rest.failed; i++) {
    // Copying the view as a whole would stall on store forwarding.
    const Bytes arg = rest.text();
    argv->emplace_back(arg.data(), arg.size());
  }
  record->argv = *argv;
  return !rest.failed && count > record->key_index;
}

bool read_value(Reader& rest, Record* record) {
  record->key = rest.text();
  record->expiry_ms = rest.fixed<int64_t>();
  record->last_use_s = rest.fixed<uint32_t>();
  if (record->last_use_s == Record::kNoLastUse)
    record->frequency = std::exchange(record->key_index, uint8_t{1});
  record->value = rest.bytes;
  return !rest.failed;
}

bool read_compaction(Reader& rest, Record* record) {
  record->from = rest.fixed<uint32_t>();
  record->marks = rest.fixed<uint32_t>();
  return !rest.failed && record->from != 0;
}

[[gnu::noinline]] bool read_other(Bytes content, Record* record) {
  record->value = content;
  switch (record->kind) {
    case Record::Kind::kCheckpoint:
      return checkpoint_in(*record).has_value();
    case Record::Kind::kMarks:
      return marks_in(*record).has_value();
    case Record::Kind::kStore:
      return store_in(*record).has_value();
    case Record::Kind::kClear:
      return clear_in(*record).has_value();
    case Record::Kind::kRename:
      return rename_in(*record).has_value();
    default:
      return false;
  }
}

}  // namespace

void append_record(std::string& to, const Record& record) {
  if (record.kind == Record::Kind::kCommand && append_short_command(to, record)) return;
  end_record(to, begin_record(to, record));
}

size_t begin_record(std::string& to, const Record& record) {
  const size_t begin = to.size();
  append_fixed(to, record_header(record));
  if (record.kind == Record::Kind::kCommand) {
    append_length(to, record.argv.size());
    for (const Bytes arg : record.argv) append_text(to, arg);
  } else if (record.kind == Record::Kind::kCompaction) {
    append_fixed(to, record.from);
    append_fixed(to, record.marks);
  } else if (!record.has_key()) {
    to.append(record.value);
  } else {
    append_text(to, record.key);
    append_fixed(to, record.expiry_ms);
    append_fixed(to, record.last_use_s);
    to.append(record.value);
  }
  return begin;
}

void end_record(std::string& to, size_t begin) {
  to.append((kUnit - (to.size() - begin) % kUnit) % kUnit, '\0');
  const size_t units = (to.size() - begin) / kUnit;
  ASSERT_OP(units, <=, size_t{UINT32_MAX});
  const auto stored = static_cast<uint32_t>(units);
  memcpy(to.data() + begin, &stored, sizeof stored);
}

// If the first record of a transaction is left out, the next one begins the transaction.
void append_logged_records(std::string& to, Bytes records) {
  constexpr size_t kFlagsAt = sizeof(uint32_t), kDatabaseAt = kHeaderBytes - sizeof(uint16_t);
  std::vector<Bytes> argv;
  Record record;
  bool has_begun = false;
  while (!records.empty()) {
    const Bytes from = records;
    ASSERT(read_record(&records, &argv, &record));
    has_begun &= (record.flags & Record::kJoined) != 0;
    if (record.is_unlogged) continue;
    const size_t at = to.size();
    to += from.substr(0, from.size() - records.size());
    const uint16_t database = logged_database(record);
    memcpy(to.data() + at + kDatabaseAt, &database, sizeof database);
    if (!std::exchange(has_begun, true))
      to[at + kFlagsAt] &= static_cast<char>(~(Record::kJoined << kFlagsShift));
  }
}

[[gnu::flatten]] bool read_record(Bytes* bytes, std::vector<Bytes>* argv, Record* record) {
  *record = {};
  Reader rest{*bytes};
  const uint64_t size = uint64_t{rest.fixed<uint32_t>()} * kUnit;
  if (rest.failed || size < kHeaderBytes || size > bytes->size()) return false;
  rest.bytes = bytes->substr(sizeof(uint32_t), size - sizeof(uint32_t));
  const auto kind = rest.fixed<uint8_t>();
  record->kind = static_cast<Record::Kind>(kind & ((1u << kFlagsShift) - 1));
  record->flags = static_cast<uint8_t>(kind >> kFlagsShift);
  record->key_index = rest.fixed<uint8_t>();
  record->db = rest.fixed<uint16_t>();
  if (record->db >= kMapTtlBit && (record->has_key() || record->kind == Record::Kind::kRename)) {
    record->is_unlogged = (record->db & kUnloggedBit) != 0;
    record->is_log_only = (record->db & kLogOnlyBit) != 0;
    record->has_map_ttl = (record->db & kMapTtlBit) != 0;
    record->db &= kMapTtlBit - 1;
  }
  bytes->remove_prefix(size);
  if (record->kind == Record::Kind::kCommand) return read_record_argv(rest, argv, record);
  if (record->kind == Record::Kind::kCompaction) return read_compaction(rest, record);
  if (record->kind == Record::Kind::kValue) return read_value(rest, record);
  if (record->kind == Record::Kind::kPiece)
    return read_value(rest, record) && piece_in(*record).has_value();
  if (record->kind != Record::Kind::kPart) return read_other(rest.bytes, record);
  return read_value(rest, record) && part_in(*record).has_value();
}

}  // namespace cobnut
