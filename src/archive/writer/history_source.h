// HistorySource is all that the writer of a history knows of the server: the files of the log, and
// how far their content is acknowledged. LiveHistory implements it, and so does a unit test.
#pragma once

#include <string>
#include <vector>

#include "archive/format/objects.h"
#include "base/clock.h"
#include "persist/aof/writer/log_tail.h"

namespace cobnut::archive {

// A point in time, together with the place that the log had reached by then. The log up to `end`
// holds every write that was acknowledged at `time`.
struct Point {
  aof::LogEnd end;  // Its file is 0 until the log has listed the files of the first base.
  Timestamp time{};
  std::string slots;  // The master owned these slots. The text is empty outside of a cluster.
};

// How far a history has come at the server. It no longer changes once the history has ended.
struct Progress {
  Point acknowledged;  // The writer may send the log up to this point, and no further (L1).
  EndReason end_reason = EndReason::kOpen;

  bool has_ended() const { return end_reason != EndReason::kOpen; }
};

class HistorySource {
 public:
  virtual ~HistorySource() = default;

  // -- what the manifest says about the history
  virtual const std::string& name() const = 0;
  virtual const std::string& shard() const = 0;  // The id is empty outside of a cluster.
  // REQUIRES: the log has listed the files of the first base.
  virtual std::vector<std::string> ancestors() const = 0;
  virtual std::vector<SlotChange> slot_changes() const = 0;
  virtual std::vector<MovingSpan> moving_spans() const = 0;
  virtual bool is_takeover() const = 0;

  // Looks at the log, the replicas and the server's role again, and returns the result.
  virtual Progress update() = 0;
  // Returns whether no other master can have been elected by now.
  virtual bool serves() const = 0;
  // Ends the history. If it has ended already, the earlier reason stays.
  virtual void end(EndReason end_reason) = 0;

  // -- the log
  virtual aof::LogTail& tail() = 0;
  // Asks the log to list the files of a new base. The answer arrives in LogTail::take_cut().
  virtual void ask_for_base() = 0;
  // Asks for a rewrite of the AOF, which replaces a damaged file.
  virtual void ask_for_rewrite() = 0;
  // Returns whether the log is on disk up to `end`. If it is not, the call asks for a sync.
  virtual bool is_synced(const aof::LogEnd& end) = 0;

  // -- the archive
  // The writer reports that the archive can now restore this point.
  virtual void note_archived(const Point& point) = 0;
  // Returns whether the archive has every change of the log, and the master's present slots.
  virtual bool has_archived_all() const = 0;
  // Returns true once after the pruner has found a later history of another master (L5).
  virtual bool take_other_master() = 0;
};

}  // namespace cobnut::archive
