// What replication asks and tells a node of a cluster, whose group may have backups.
// cluster/runtime/local_copy.h implements it. Replication itself knows no rosters and no promises.
//
// The replication thread calls every function, or a thread that has borrowed its turn and holds no
// shard (master/inline_sender.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut::replication {

// What a replica adds to its acknowledgement: "NODE id [KEPT offset] [TOKEN word]". Other servers
// pass over these words.
struct CopyReport {
  std::string node;   // its id in the cluster; empty: it has sent none
  int64_t kept = -1;  // the offset up to which it counts as a backup; -1: it does not
  std::string token;  // it wants to find this word in the stream; empty: none
  bool operator==(const CopyReport&) const = default;
};

// A replica of this master, with the positions of the stream that it has.
struct LinkedCopy {
  const CopyReport* report;
  int64_t applied, kept;  // -1: not known
  uint64_t behind_bytes;
  int64_t heard_ms;  // monotonic
};

class BackupHooks {
 public:
  virtual ~BackupHooks() = default;

  virtual bool is_ruled() const = 0;  // false: an update ten times a second is enough
  // An update begins with this. Returns the number of the gate in force.
  virtual uint64_t begin_update() = 0;
  // `offset`: nothing if the data belong to no history. `is_idle`: no change is on its way.
  virtual void end_update(uint64_t gate, std::optional<int64_t> offset, bool is_idle) = 0;

  // -- a replica
  virtual bool may_follow() const = 0;
  virtual void begin_stream() = 0;           // offsets from before mean nothing any more
  virtual void applied(int64_t offset) = 0;  // REQUIRES: nothing more is being applied
  virtual CopyReport report() = 0;

  // -- a master
  virtual void take_reports(std::span<const LinkedCopy> copies) = 0;
};

}  // namespace cobnut::replication
