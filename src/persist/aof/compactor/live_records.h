// Collects what a compaction learns about each AOF file: its live bytes, and a bitmap of its live
// records. A restart loads only the records in that bitmap (marked_records.h).
//
// It also finds the file of a record, given the record's number (keyspace/values/log_location.h).
// Owner: the compactor's thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "keyspace/values/log_location.h"
#include "persist/aof/files/log_inventory.h"

namespace cobnut::aof {

class LiveRecords {
 public:
  using Area = LogLocation::Area;
  // What becomes of a file when the compaction ends.
  enum class Fate : uint8_t {
    kInStream,  // a restart replays all of it
    kStays,     // a restart loads only the records that are marked as live
    kFresh,     // like kStays, but a changed key's record stays live, as replay has all its changes
    kChosen,    // it is deleted, so its live values are copied
  };
  // Holds the bitmaps of one shard's live records in one file.
  class Marks {
   public:
    void set(uint32_t index, uint16_t db, bool is_used);

   private:
    friend class LiveRecords;
    struct Bits {
      uint16_t db;
      std::string counts, used;
    };
    uint32_t records_ = 0;
    std::vector<Bits> by_database_;
  };
  struct File {
    Fate fate = Fate::kInStream;
    uint64_t living = 0, cost = 0, changed = 0;  // bytes; see OlderFile in file_choice.h
    Marks marks;                                 // for the shard that is being walked
    // The bitmaps of the finished shards, encoded as AOF records to save memory.
    std::string mark_records;
  };
  // Identifies a record with a key's complete value, by its file and its index there.
  struct RecordRef {
    File* file = nullptr;  // nullptr if the log has no such file
    Marks* marks = nullptr;
    uint32_t index = 0;
  };

  // `files` are the AOF's files as the compaction begins. Replay will begin at the file `from`.
  LiveRecords(const Inventory& files, uint32_t from, size_t shards,
              const std::set<FileName>& chosen, const std::set<FileName>& fresh);

  // Selects the shard for the following calls. REQUIRES: that shard is held.
  void begin_shard(uint16_t shard, const LogLocations& locations);
  RecordRef find(Area area, uint64_t number);
  RecordRef add_to_kept(uint32_t file);  // adds a record that was just copied to that .kept file
  void end_shard();                      // encodes the shard's bitmaps; needs no shard lock

  // -- after the walk
  const std::map<FileName, File>& files() const { return files_; }
  std::set<FileName> marked_files() const;
  // Calls `append` once for each AOF file, with that file's bitmaps. Each call becomes its own AOF
  // frame, so a corrupt frame loses the bitmaps of only one file.
  void write_marks(const std::function<void(Bytes)>& append);

 private:
  struct Run {
    uint64_t first;
    File* file;
    Marks* marks;
  };
  File* file_of(Area area, uint32_t file);

  uint32_t from_number_;  // the file where a replay will begin
  uint8_t shards_log2_;
  std::map<FileName, File> files_;
  std::map<uint32_t, uint32_t> file_by_serial_;
  File newer_;  // a placeholder for all AOF files opened after the compaction began
  uint16_t shard_ = 0;
  // Sorted ranges of record numbers, each with its file. Ranges with a null file fill the gaps.
  std::array<std::vector<Run>, LogLocation::kAreas> runs_;
};

}  // namespace cobnut::aof
