// Which commands have to wait for their slots:
//
//   - While MIGRATE has closed a slot, those that may change one of its keys (I23). Reads go on.
//   - While a move of whole slots has closed them, all that may use one of their keys (I31).
//   - While the target of such a move catches up, those that write to them.
//   - While the lease of a master has run out, all that use keys (I24).
//
// pause_reason.h asks these functions. Any loop.
#pragma once

#include <cstdint>

#include "command_api/request.h"

namespace cobnut {

bool uses_closed_slot(const Request& request, const Server& server);
bool uses_throttled_slot(const Request& request, const Server& server);
bool needs_lapsed_lease(const Request& request, const Server& server, int64_t now_ms);

// Whether the reply to this command is only right while the lease holds.
constexpr bool needs_lease(const CommandSpec& spec) {
  return (spec.flags & (kWrite | kSearches)) || spec.prefix != nullptr ||
         (spec.keys.first != 0 && !(spec.flags & kPubsub));
}

}  // namespace cobnut
