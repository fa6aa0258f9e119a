// The records of one file of the log, sorted by shard. A thread of a start then reads only its own
// records, and a shard stays in the cache while it gets them. Each shard keeps the log's order.
//
// A record without a key, such as FLUSHDB or a rename, concerns several shards. So it ends a
// section, and no record moves out of its section.
//
// In an older file, only the marked records count. They are numbered as the server that made the
// marks has numbered them (marked_records.h).
//
// Memory: 32 bytes for each record. Any thread may read it.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/hash.h"
#include "persist/aof/reader/log_reader.h"
#include "shard/shard_map.h"

namespace cobnut::aof {

class MarkedRecords;

class SortedFile {
 public:
  // A well-formed record with a key.
  struct Keyed {
    Position position;
    const char* begin;
    const ShardMarks* marks;  // nullptr: it is unmarked, or the whole file counts
    uint32_t frame;           // in CheckedFile::frames
    uint16_t bytes;           // or UINT16_MAX, if it has more
    bool is_used;             // as its marks say
  };
  struct Section {
    size_t begin = 0, end = 0;  // among all keyed records
    // What follows them in this frame: a record without a key, a problem, or neither.
    const FileFrame* frame = nullptr;
    const char* record = nullptr;
    const char* problem = nullptr;
  };

  SortedFile(const CheckedFile& file, const ShardMap& shards);  // REQUIRES: both outlive it

  const CheckedFile& file() const { return file_; }
  std::span<const Section> sections() const { return sections_; }
  // The records of `count` shards from `first` on.
  std::span<const Keyed> records(const Section& section, size_t first, size_t count) const;

 private:
  static constexpr size_t kSectionRecordsMax = 1 << 17;  // so that sorting takes at most 4 MB

  void add_marked();
  void count_rest(size_t first_frame, MarkedRecords& marked);
  void add_frame(size_t index, MarkedRecords* marked);
  void end_section(Section section);
  size_t shard_of(const Keyed& record) const { return shards_.index_of(record.position); }

  const CheckedFile& file_;
  const ShardMap& shards_;
  std::vector<Keyed> sorted_;
  std::vector<Section> sections_;

  // -- during the constructor
  std::vector<Keyed> unsorted_;
  std::vector<Bytes> argv_;
};

}  // namespace cobnut::aof
