// A complete dump that is on disk under a temporary name, ready to replace dump.rdb. A replica
// makes one from the snapshot of its master, so it need not write the same keys again.
//
// Owner: one thread, which waits for the disk.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "config/options.h"

namespace cobnut {

class StagedDump {
 public:
  // Gives the open file a name, or copies it where that is not possible. The caller keeps `file`.
  static Result<std::unique_ptr<StagedDump>> of(int file, const Options& options);
  ~StagedDump();  // removes the temporary name
  StagedDump(const StagedDump&) = delete;
  StagedDump& operator=(const StagedDump&) = delete;

  Status replace();  // from here on it is dump.rdb

 private:
  explicit StagedDump(const Options& options);

  const std::string path_, temporary_;
};

}  // namespace cobnut
