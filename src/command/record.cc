#include "command/record.h"

#include <cstring>
#include <utility>

#include "base/assert.h"
#include "command/record_bytes.h"
#include "command/record_content.h"

namespace cobnut {
namespace {

constexpr size_t kUnit = 8;         // bytes: records are multiples of it
constexpr size_t kHeaderBytes = 8;  // size, kind and flags, key word, database
constexpr unsigned kFlagsShift = 4;
// These stand in the field of the database, whose number takes at most 12 bits.
constexpr uint16_t kUnloggedBit = 1 << 15;
constexpr uint16_t kLogOnlyBit = 1 << 14;
constexpr uint16_t kMapTtlBit = 1 << 13;

using record_bytes::append_fixed;
using record_bytes::append_length;
using record_bytes::append_text;
using record_bytes::Rest;

// The field of the database, as the log has it.
uint16_t logged_database(const Record& record) {
  return record.has_map_ttl ? record.db | kMapTtlBit : record.db;
}

bool read_words(Rest& rest, std::vector<Bytes>* words, Record* record) {
  const uint64_t count = rest.length();
  words->clear();
  for (uint64_t i = 0; i < count && !rest.failed; i++) words->push_back(rest.text());
  record->words = *words;
  return !rest.failed && count > record->key_word;
}

bool read_value(Rest& rest, Record* record) {
  record->key = rest.text();
  record->expiry_ms = rest.fixed<int64_t>();
  record->last_use_s = rest.fixed<uint32_t>();
  if (record->last_use_s == Record::kNoLastUse)
    record->frequency = std::exchange(record->key_word, uint8_t{1});
  record->value = rest.bytes;
  return !rest.failed;
}

bool read_cycle(Rest& rest, Record* record) {
  record->from = rest.fixed<uint32_t>();
  record->marks = rest.fixed<uint32_t>();
  return !rest.failed && record->from != 0;
}

bool read_other(Rest& rest, Record* record) {
  record->value = rest.bytes;
  switch (record->kind) {
    case Record::Kind::kBookmark:
      return bookmark_in(*record).has_value();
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
  end_record(to, begin_record(to, record));
}

size_t begin_record(std::string& to, const Record& record) {
  const size_t begin = to.size();
  append_fixed(to, uint32_t{0});
  to.push_back(static_cast<char>(static_cast<unsigned>(record.kind) |
                                 static_cast<unsigned>(record.flags) << kFlagsShift));
  const bool counted = record.last_use_s == Record::kNoLastUse;
  to.push_back(static_cast<char>(counted ? record.frequency : record.key_word));
  append_fixed(
      to, static_cast<uint16_t>(logged_database(record) | (record.is_unlogged ? kUnloggedBit : 0) |
                                (record.is_log_only ? kLogOnlyBit : 0)));
  if (record.kind == Record::Kind::kWords) {
    append_length(to, record.words.size());
    for (const Bytes word : record.words) append_text(to, word);
  } else if (record.kind == Record::Kind::kCycle) {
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
  std::vector<Bytes> words;
  Record record;
  bool has_begun = false;
  while (!records.empty()) {
    const Bytes from = records;
    ASSERT(read_record(&records, &words, &record));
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

bool read_record(Bytes* bytes, std::vector<Bytes>* words, Record* record) {
  *record = {};
  Rest rest{*bytes};
  const uint64_t size = uint64_t{rest.fixed<uint32_t>()} * kUnit;
  if (rest.failed || size < kHeaderBytes || size > bytes->size()) return false;
  rest.bytes = bytes->substr(sizeof(uint32_t), size - sizeof(uint32_t));
  const auto kind = rest.fixed<uint8_t>();
  record->kind = static_cast<Record::Kind>(kind & ((1u << kFlagsShift) - 1));
  record->flags = static_cast<uint8_t>(kind >> kFlagsShift);
  record->key_word = rest.fixed<uint8_t>();
  record->db = rest.fixed<uint16_t>();
  if (record->db >= kMapTtlBit && (record->has_key() || record->kind == Record::Kind::kRename)) {
    record->is_unlogged = (record->db & kUnloggedBit) != 0;
    record->is_log_only = (record->db & kLogOnlyBit) != 0;
    record->has_map_ttl = (record->db & kMapTtlBit) != 0;
    record->db &= kMapTtlBit - 1;
  }
  bytes->remove_prefix(size);
  if (record->kind == Record::Kind::kWords) return read_words(rest, words, record);
  if (record->kind == Record::Kind::kCycle) return read_cycle(rest, record);
  if (record->kind == Record::Kind::kValue) return read_value(rest, record);
  if (record->kind != Record::Kind::kPart) return read_other(rest, record);
  return read_value(rest, record) && part_in(*record).has_value();
}

}  // namespace cobnut
