// Watches the room for the AOF of a replica in a cluster or a failover group. Elections rely on
// that AOF, so the replica cannot suspend it as others do (W12 of log_writer.h). If the master has
// more data than the disk holds, MasterLink goes through these steps:
//
//   1. It waits before a change that would take the room of deletions.
//   2. If a compaction does not end the wait, it leaves the stream, because the master's deletions
//      come after that change. Its keys, its offset and its AOF stay as they are.
//   3. It asks the master every second how large an AOF its keys need.
//   4. When they fit in place of the old AOF, it asks for a full sync. If the disk gets room first,
//      it asks for the rest of the stream.
//
// Owner: the replication thread.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut {
struct AppendOnlyLogState;
struct Options;
}  // namespace cobnut

namespace cobnut::replication {

struct StreamPart;

// The REPLCONF option that asks a server how many bytes its keys take in a new AOF.
constexpr Bytes kLogBytesOption = "cobnut-aof-bytes";

class LogRoom {
 public:
  // Both arguments must outlive this object.
  LogRoom(const AppendOnlyLogState& aof, const Options& options) : aof_(aof), options_(options) {}

  // Returns whether the AOF is large enough to be what fills a disk.
  bool is_log_large() const;
  // Returns whether the AOF has filled the disk so far that changes must wait.
  bool is_short() const;
  // Returns the bytes above min-free-disk that are free if the AOF is deleted, or 0 if no new AOF
  // can begin. It waits for the disk.
  uint64_t room_for_new_log() const;
  // Returns whether keys of this size fit if the AOF is deleted. It waits for the disk.
  bool fits(uint64_t bytes) const;

  // Returns how long the next part should be, so that it does not wait for its size alone.
  size_t part_bytes() const;
  // Returns whether this part must wait. Then a wait begins or goes on, and otherwise it ends.
  bool must_wait(const StreamPart& part);
  void end_wait() { wait_ = {}; }
  // Call it in each tick. Returns true if the wait cannot end by itself, and a new AOF could help.
  bool waits_in_vain(int64_t now_ms);

 private:
  struct Wait {
    int64_t due_ms = 0;  // the monotonic time of its next step, or 0 if nothing waits
    bool has_asked_for_compaction = false;
  };

  const AppendOnlyLogState& aof_;
  const Options& options_;
  Wait wait_;
  uint64_t wanted_bytes_ = 0;  // the size of the last part, if that has waited and adds data
  bool has_warned_ = false;    // since the disk last had room
};

}  // namespace cobnut::replication
