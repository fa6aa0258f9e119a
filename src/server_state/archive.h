// What INFO and replication need of the archive. archive/ implements it. Any thread.
#pragma once

#include <optional>

#include "metrics/archive_stats.h"

namespace cobnut {

class Archive {
 public:
  virtual ~Archive() = default;

  virtual std::optional<ArchiveStats> stats() const = 0;  // Nothing: there is no archive-url.
  // This master is about to become a replica, so its history ends. REQUIRES: all shards are held.
  virtual void note_demotion() = 0;
};

}  // namespace cobnut
