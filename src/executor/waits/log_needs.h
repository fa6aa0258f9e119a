// Which replies wait until the disk (append_only_log.h) and the backups (I28) have what they show.
#pragma once

#include "command_api/command.h"
#include "server_state/backup_state.h"

namespace cobnut {

// Whether a reply tells of keys, so that it waits for their changes. Operators get their answers
// while the disk is full, though not to DEBUG, which may change keys. DBSIZE is the one fast
// command over all shards that only reads. It answers too, unless replies wait for backups.
inline bool tells_of_keys(const CommandSpec& spec, const BackupState& backups) {
  const bool operates = (spec.flags & (kAdmin | kWrite | kSystem)) == kAdmin;
  const bool counts = spec.route == Route::kAll && (spec.flags & kReadonly) && (spec.flags & kFast);
  return !operates && (!counts || backups.gates_replies.load());
}

// The one refusal that waits. ASK sends a client to the target, so the successor of this master
// must know that the key has gone there.
inline bool shows_absent_key(Bytes error_code) { return error_code == "ASK"; }

}  // namespace cobnut
