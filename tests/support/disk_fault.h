// What tests/support/preload/disk_faults.cc can make of the disk of a server's AOF, and of its
// threads.
#pragma once

#include <atomic>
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
  // As those above, but only for the files N.kept.
  kKeptFull,
  kKeptWriteFails,
  kKeptSyncFails,
  kKeptHangs,
  kKeptNotMade,  // making one says ENOSPC
  // fstatvfs() says that 8 MiB are free, less the largest temporary file that is open.
  kSmall,
  kSyncHangs,  // syncs of files take until this is over, and writes work
};

// The faults of the temporary files of snapshots, in the same switch.
enum class DumpFault : int64_t {
  kHangs = 100,  // writes take until this is over
  kSlow,         // writes take a microsecond for each byte
};

// The content of the file that $COBNUT_DISK_WATCH names. By it a test follows the calls that change
// the disk, and can stop the server before each. No other such call runs while one stands.
struct DiskWatch {
  enum State : int64_t { kFree, kNextStops, kStands };
  std::atomic<State> state;   // the test lets a call go on by setting one of the first two
  std::atomic<int64_t> hits;  // calls that kSyncHangs or a fault of the files N.kept has hit
  char call[4080];            // that stands: its name, a blank, the path, a zero byte
};

}  // namespace cobnut::test
