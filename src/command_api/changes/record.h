// A record says what has happened to one key, or to whole databases, so that it can be repeated
// elsewhere. Only kRename concerns two keys. The AOF stores records in this format.
//
//   u32  bytes of the record / 8
//   u8   kind (low 4 bits) and flags (high 4 bits)
//   u8   kCommand: which argument is the key; 0: the record concerns whole databases
//        kValue: how often the key is used, where no last use is given
//   u16  database. Bit 13 is Record::has_map_ttl. In memory, the two highest bits are is_unlogged
//        and is_log_only
//   kCommand: their count, then each as text
//   kValue: text key, i64 expiry (Unix ms, -1: none), u32 last use (Unix s, 2^32-1: not given),
//           rdb::append_value_body()
//   kCompaction: u32 from, u32 marks
//   all others: record_content.h
//   0 to 7 zero bytes
//
// Numbers are little endian. A text is its length and its bytes; lengths and counts are LEB128.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

struct Record {
  enum class Kind : uint8_t {
    kCommand = 1,
    kValue = 2,
    // Replicas get none of the kinds 3 to 8, nor kPiece.
    kCheckpoint = 3,  // the replication id and offset
    kCompaction = 4,  // the file `from` and all after it hold everything, with what `marks` names
    kPart = 5,        // some members of a value
    kMarks = 6,       // which records of an older file count
    kStore = 7,       // what a store behind the server has
    kClear = 8,       // all keys with a prefix are gone
    kRename = 9,      // a value has moved to another key, or to another database
    kPiece = 10,      // some bytes of a serialized value
  };
  enum Flag : uint8_t {
    kMade = 1,    // the key was absent before, or all of it was replaced
    kStays = 2,   // kValue: eviction spares the key
    kGone = 4,    // the key is absent afterwards
    kJoined = 8,  // it is atomic with the previous record, as part of one command or EXEC
  };
  Kind kind = Kind::kCommand;
  uint8_t flags = 0;
  uint8_t key_index = 1;
  uint16_t db = 0;
  bool is_unlogged = false;     // it is for replicas alone. REQUIRES: has_key(), or kRename
  bool is_log_only = false;     // replicas get a kRename instead. REQUIRES: has_key()
  bool has_map_ttl = false;     // the expiry that it gives is a map's. REQUIRES: has_key()
  std::span<const Bytes> argv;  // kCommand: a request
  Bytes key;                    // this field and the next ones serve kValue, kPart, kPiece
  int64_t expiry_ms = -1;
  static constexpr uint32_t kNoLastUse = UINT32_MAX;
  uint32_t last_use_s = 0;
  uint8_t frequency = 0;  // as OBJECT FREQ answers. Only with kNoLastUse
  // It may end with zero padding. For the kinds in record_content.h it is their encoded content.
  // For kPart and kPiece that excludes the fields above.
  Bytes value;

  uint32_t from = 0;   // kCompaction
  uint32_t marks = 0;  // kCompaction: the file in which its marks begin; 0: it has none

  bool has_key() const {  // else it concerns two keys, whole databases, or the log
    if (kind == Kind::kCommand) return key_index != 0;
    return kind == Kind::kValue || is_fragment();
  }
  // Whether it is one of several records that a compaction has made of one value.
  bool is_fragment() const { return kind == Kind::kPart || kind == Kind::kPiece; }
  // Whole records are those that marks can name (keyspace/values/log_location.h).
  bool is_whole() const { return is_fragment() || (has_key() && (flags & kMade) != 0); }
  Bytes key_name() const {
    if (kind != Kind::kCommand) return key;
    return key_index == 0 ? Bytes() : argv[key_index];
  }
};

void append_record(std::string& to, const Record& record);
// These are the two halves of append_record(), for a caller that appends more of the value in
// between. The first returns where the record begins.
size_t begin_record(std::string& to, const Record& record);
void end_record(std::string& to, size_t begin);

// Appends the records that are not marked as unlogged, as the log stores them. REQUIRES: all are
// well formed.
void append_logged_records(std::string& to, Bytes records);

// Takes the first record off `bytes`; its arguments are kept in `argv`, and all are views of
// `bytes`. False: malformed.
bool read_record(Bytes* bytes, std::vector<Bytes>* argv, Record* record);

}  // namespace cobnut
