// What tests/disk_faults.cc can make of the disk of a server's data log, and of its threads.
#pragma once

#include <cstdint>

namespace cobnut::test {

enum class DiskFault : int64_t {
  kNone,
  kFull,        // writes say ENOSPC
  kWriteFails,  // writes say EIO
  kSyncFails,   // syncs say EIO
  kHangs,       // writes and syncs take until this is over
  kNoThreads,   // the disk works, but no thread can be made
  kNoTmpfile,   // the file system does not know O_TMPFILE
};

}  // namespace cobnut::test
