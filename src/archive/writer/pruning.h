// prune() deletes the objects that no point within archive-keep needs (L6). It may run while any
// masters write their histories, and it may be interrupted anywhere.
#pragma once

#include <cstdint>
#include <string>

#include "archive/catalog.h"

namespace cobnut::archive {

struct Pruned {
  // If the newest point of the caller's own history cannot be restored, this says why, and nothing
  // was deleted.
  std::string own_damage;
  // If another server has begun a history after the caller's last change, this names that server. A
  // restore might take its history for the successor of the caller's (L5).
  std::string other_master = {};
  std::string refusal = {};  // It says why the bucket has not deleted something, or it is empty.
  Catalog catalog = {};      // It lacks the bases that the pass has deleted.
  PieceSet complete = {};    // These pieces stay, and the caller has finished sending them.
  PieceSet unfinished = {};  // Some services list these pieces before they are complete.
  PieceSet of_newest_point = {};  // The newest point of the caller's history needs these pieces.
};

struct Retention {
  int64_t now_ms = 0, keep_ms = 0;
  bool is_forced = false;  // An operator has ordered `keep_ms` for the caller's ancestors too.
};

// `own` names the caller's history, which is never deleted. REQUIRES: it has had a complete base.
Result<Pruned> prune(Bucket& bucket, const std::string& own, const Retention& retention);

}  // namespace cobnut::archive
