// Under skip-unsupported-keys, the commands of a master or of an imported AOF may concern keys that
// this server has left out. Most of them, such as DEL and EXPIRE, find no key and do no harm. The
// others are recognized here:
//
//   - A write of an unsupported type, such as VADD, is skipped.
//   - RESTORE, RENAME and COPY may put such a value in the place of a key that this server has.
//     That key is deleted instead, or it would keep a value that the other server has dropped.
//
// Any other unknown command still fails, because it may change a key of a supported type.
#pragma once

#include <optional>
#include <span>

#include "base/bytes.h"
#include "server_state/server.h"

namespace cobnut {

struct SkippedCommand {
  std::optional<Bytes> replaced_key;  // The caller deletes it.
  int db = 0;                         // the database of that key
};

// Returns nothing if the request must run. REQUIRES: the shards of its keys are held.
std::optional<SkippedCommand> as_skipped_command(Server& server, std::span<const Bytes> argv,
                                                 int db);

}  // namespace cobnut
