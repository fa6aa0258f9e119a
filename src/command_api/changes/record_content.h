// The contents of the rarer kinds of records (record.h). Each struct lists its fields in their
// stored order. Texts are views of the record.
//
// A checkpoint stores the replication id and offset that the data have reached, and the database
// that the stream has selected. Replication goes on from it after a restart.
//
// Marks, parts and pieces belong to the compactor of the AOF. A compaction may leave whole records
// (kMade, parts and pieces) where they are, in older files. Its marks say which still count.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "command_api/changes/record.h"

namespace cobnut {

struct ReplicationCheckpoint {
  static constexpr size_t kIdDigits = 40;
  std::string id;      // hex digits, of which 20 bytes are stored
  int64_t offset = 0;  // the last byte that was applied
  uint16_t db = 0;
  bool operator==(const ReplicationCheckpoint&) const = default;
};
// Returns the encoded record. REQUIRES: the id has kIdDigits digits.
std::string record_of(const ReplicationCheckpoint& checkpoint);
constexpr size_t kCheckpointRecordBytes = 40;

// All members of a hash, a set or a sorted set whose hashes are from `first` to `last`, inclusive
// (keyed_hash() with the seed that the log's files name). The key, its expiry and its last use are
// in the record.
struct PartContent {
  uint64_t first = 0;
  uint64_t last = 0;
  Bytes members;  // as the value of kValue
};

// A step in the copy of a value that is too large for a frame (persist/aof/replay/piece_merger.h).
// The key, its expiry and its last use are in the record, as they were at kOpen.
struct PieceContent {
  enum class Step : uint8_t {
    kOpen = 1,   // the copy has the value as it is at this place in the log
    kBytes = 2,  // the pieces from `first` to before `first + count`. They come in any order
    kClose = 3,  // the copy is complete, with `count` pieces. Together they are the value of kValue
  };
  uint64_t copy = 0;  // a random number, which all records of one copy share
  Step step = Step::kOpen;
  uint32_t first = 0;
  uint32_t count = 0;
  Bytes bytes;  // as a text
};

// Says which whole records of one shard are still live in one older file. The record's database is
// the one to load them into.
struct MarksContent {
  enum class File : uint8_t { kLog = 1, kKept = 2 };
  uint32_t from = 0;  // equals Record::from of the record that ends this compaction
  uint32_t file = 0;  // the number of the older file
  File kind = File::kLog;
  uint8_t shards_log2 = 0;
  uint16_t shard = 0;
  uint32_t count = 0;
  Bytes counts, used;  // a bit for each whole record; `used`: since the compaction before

  bool counts_at(uint32_t i) const { return bit(counts, i); }
  bool used_at(uint32_t i) const { return bit(used, i); }

 private:
  static bool bit(Bytes bits, uint32_t i) {
    return (static_cast<unsigned char>(bits[i / 8]) >> (i & 7) & 1) != 0;
  }
};

struct StoreContent {  // no version writes it, but a log that has one must open
  uint8_t what = 0;
  uint64_t number = 0;
  Bytes map, key;
};

// All keys that begin with `prefix` are gone, except those that begin with one of `longer`.
struct ClearContent {
  static constexpr uint16_t kAllDatabases = 65535;
  Bytes prefix;
  std::vector<Bytes> longer;
};

// The value of `from` in the record's database is now that of `to` in `to_db`, with its expiry.
// RENAME and RENAMENX change only the name, and MOVE only the database.
struct RenameContent {
  enum class Command : uint8_t { kRename = 1, kRenamenx = 2, kMove = 3 };
  Command command = Command::kRename;
  uint16_t to_db = 0;
  Bytes from, to;

  Bytes command_name() const;
};
std::string content_of(const RenameContent& rename);  // as Record::value

// These return nullopt if the record is of another kind, or malformed.
std::optional<ReplicationCheckpoint> checkpoint_in(const Record& record);
std::optional<PartContent> part_in(const Record& record);
std::optional<PieceContent> piece_in(const Record& record);
std::optional<MarksContent> marks_in(const Record& record);
std::optional<StoreContent> store_in(const Record& record);
std::optional<ClearContent> clear_in(const Record& record);
std::optional<RenameContent> rename_in(const Record& record);

// These append a whole record.
void append_part(std::string& to, const Record& record, const PartContent& part);
void append_piece(std::string& to, const Record& record, const PieceContent& piece);
void append_marks(std::string& to, uint16_t db, const MarksContent& marks);
void append_clear(std::string& to, uint16_t db, const ClearContent& clear);

}  // namespace cobnut
