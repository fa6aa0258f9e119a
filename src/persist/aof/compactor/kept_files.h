// The files N.kept that one compaction writes. They hold values that have outlived their file,
// apart from new changes, which die sooner. The compactor's thread writes them itself, so these
// copies do not stand in the queue of the clients' changes.
//
// There are two generations: a survivor of the stream goes to a young file, and a survivor of a
// kept file to an old one. So values of one age lie together, and tend to die together.
//
// After an error it drops all that it gets, and finish() tells. Owner: the compactor's thread.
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

  // `next_number` rises with each file, so that no number is used twice.
  KeptFiles(const Inventory& log, uint64_t file_bytes, uint32_t& next_number,
            AppendOnlyLogState& state);
  ~KeptFiles();  // deletes the files, unless finish() has succeeded
  KeptFiles(const KeptFiles&) = delete;
  KeptFiles& operator=(const KeptFiles&) = delete;

  // The caller appends records to `records`, and they go into the file with this number. No system
  // call is made, so a shard may be held.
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
  // Brings all files to disk, and returns them by their numbers.
  Result<std::map<uint32_t, Made>> finish();

 private:
  struct Generation {
    Area area;
    Open open;
    std::unique_ptr<StreamFile> file;
  };
  void flush(Generation& generation, bool ends);
  int write(Generation& generation);

  const int directory_;  // descriptor
  int error_;
  const uint64_t log_id_;
  const uint64_t file_bytes_;
  uint32_t& next_number_;
  AppendOnlyLogState& state_;
  std::array<Generation, 2> generations_{{{.area = Area::kYoung}, {.area = Area::kOld}}};
  std::map<uint32_t, Made> made_;
};

}  // namespace cobnut::aof
