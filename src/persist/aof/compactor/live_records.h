// What one walk finds in the files of the log: how much of each is alive, and which whole records
// of the older ones count. These are the marks, which a start reads back (marked_records.h).
//
// It also turns the number of a location (keyspace/values/log_location.h) into a record of a file.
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
    kInStream,  // a start reads all of it
    kStays,     // a start reads its marked records
    kFresh,     // the same, and they are the values as of `from`, also of changed keys
    kChosen,    // it goes, so its living values are copied
  };
  // The marks of one shard in one file.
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
    uint64_t living = 0, cost = 0, changed = 0;  // as in OlderFile
    Marks marks;                                 // for the shard that is being walked
    // The marks of earlier shards, encoded. Records take far less memory than Marks do.
    std::string mark_records;
  };
  // Identifies a whole record by its file and its index there.
  struct RecordRef {
    File* file = nullptr;  // nullptr: the log has no such file
    Marks* marks = nullptr;
    uint32_t index = 0;
  };

  // `files`: as of the beginning of the walk. `from`: the serial where a start will begin.
  LiveRecords(const Inventory& files, uint32_t from, size_t shards,
              const std::set<FileName>& chosen, const std::set<FileName>& fresh);

  // The calls after it are about this shard. REQUIRES: it is held.
  void begin_shard(uint16_t shard, const LogLocations& locations);
  RecordRef find(Area area, uint64_t number);
  RecordRef add_to_kept(uint32_t file);  // a copy that this compaction has made
  void end_shard();                      // needs no lock

  // -- after the walk
  const std::map<FileName, File>& files() const { return files_; }
  std::set<FileName> marked_files() const;
  // Gives `append` the marks of one file at a time, so that a damaged frame loses only those.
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
  File newer_;  // stands for all that was written since the walk began
  uint16_t shard_ = 0;
  // By area. The first run begins at 0 and the last has no end, so each number is in one.
  std::array<std::vector<Run>, LogLocation::kAreas> runs_;
};

}  // namespace cobnut::aof
