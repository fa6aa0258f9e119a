// The file "newest" in the directory of the AOF, and in each backup. It names the newest file of
// the log, so a start can tell a whole log from one whose last files are missing, as after a copy
// that was cut short.
//
//   N1  It names a file after the disk has that file. So a power cut can't make a whole log look as
//       if its end were missing.
//   N2  Before a file that it names is deleted, renamed or cut, it names an earlier one, or the
//       same without its bytes, and the disk has that.
//   N3  It speaks of the log that a start reads. So a log that began beside data is named when it
//       holds everything.
//   N4  A log of an earlier version lacks it, and is read as it is.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace cobnut::aof {

constexpr char kNewestName[] = "newest";

struct NewestFile {
  uint32_t number = 0;  // 0: nothing is known
  uint64_t bytes = 0;   // so many bytes of it were on disk
  // A start with log-corrupt = "skip" has left out damage in the files before this one. Until a
  // compaction has ended, each start has to do that again.
  uint32_t skipped_before = 0;
};

// A malformed file counts as a missing one. An error: the file is there, and cannot be read.
Result<NewestFile> read_newest(const std::string& directory);
// Returns 0 or errno. Until the directory is synced, the disk may still have the old content.
int write_newest(int directory, const NewestFile& newest);
int write_newest(const std::string& directory, const NewestFile& newest);

}  // namespace cobnut::aof
