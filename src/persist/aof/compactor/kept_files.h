// Writes the .kept files of one compaction. They receive the live values from AOF files that get
// deleted. The compactor's thread writes them itself, so the copies do not delay clients' writes.
//
// Values of similar age tend to die together, so they share files. A value from a .log file goes to
// a young .kept file, and a value from a .kept file goes to an old one.
//
// After a write error, further records are discarded, and finish() returns the error.
// Owner: the compactor's thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/result.h"
#include "keyspace/values/log_location.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/log_inventory.h"
#include "server_state/append_only_log.h"

namespace cobnut::aof {

class KeptFiles {
 public:
  using Area = LogLocation::Area;  // kYoung or kOld

  // `next_number` names the next .kept file. This class increments it, so no name is used twice.
  KeptFiles(const Inventory& log, uint64_t file_bytes, uint32_t& next_number,
            AppendOnlyLogState& state);
  ~KeptFiles();  // deletes the files, unless finish() has succeeded

  // The caller appends records to `records`, and flush() writes them to the file `number`.kept.
  // open() makes no system call, so the caller may hold a shard lock.
  struct Open {
    uint32_t number = 0;
    std::string records;
  };
  Open& open(Area area);
  // Writes the buffered records, and closes files that are full. REQUIRES: no shard is held.
  void flush();
  bool has_failed() const { return error_ != 0; }

  struct Made {
    Area area = Area::kYoung;
    uint64_t bytes = 0;
  };
  // Writes and syncs all files, and returns them by their numbers.
  Result<std::map<uint32_t, Made>> finish();

 private:
  struct Generation {
    Area area;
    Open open;
    std::unique_ptr<StreamFile> file;
  };
  void flush(Generation& generation, bool ends);
  int write(Generation& generation);

  const Descriptor directory_;
  int error_;
  const uint64_t log_id_;
  const uint64_t file_bytes_;
  uint32_t& next_number_;
  AppendOnlyLogState& state_;
  std::array<Generation, 2> generations_{{{.area = Area::kYoung}, {.area = Area::kOld}}};
  std::map<uint32_t, Made> made_;
};

}  // namespace cobnut::aof
