// Chooses the replicas for which a master's replies do not wait (replication/master/send_pace.h).
#pragma once

#include <algorithm>
#include <span>
#include <utility>

#include "cluster/backups/roster.h"
#include "replication/backup_hooks.h"

namespace cobnut::cluster {

// The copies that have acknowledged most give the list its backups. The list's other copies are
// spares, and stay so until they have acknowledged more than one of those. It reorders `copies`.
inline void choose_spares(std::span<replication::LinkedCopy> copies, const CopyList& list) {
  std::ranges::sort(copies, {}, [](const replication::LinkedCopy& copy) {
    return std::pair(-copy.report->kept, copy.is_spare);
  });
  size_t ahead = 0;
  for (replication::LinkedCopy& copy : copies)
    copy.is_spare = contains(list.copies, NodeId(copy.report->node)) && ahead++ >= list.backups();
}

}  // namespace cobnut::cluster
