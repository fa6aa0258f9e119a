// Deletes the objects that no restorable point needs (L6). It may run beside the writers of any
// histories, and may be interrupted anywhere.
#pragma once

#include <cstdint>
#include <string>

#include "archive/bucket.h"

namespace cobnut::archive {

struct Pruned {
  // Why the newest point of the caller's own history cannot be restored. Then nothing was deleted.
  std::string own_damage;
  // The server of a later history, which a restore might take for the successor of the caller.
  std::string other_master;
};

// REQUIRES: the history `own` has had a complete base.
Result<Pruned> prune(Bucket& bucket, const std::string& own, int64_t now_ms, int64_t keep_ms);

}  // namespace cobnut::archive
