// Decides which commands have to wait because of their slots:
//
//   - While MIGRATE has closed a slot, commands that may change its keys wait (I23). Reads go on.
//   - While a slot migration has closed slots, commands that may use their keys wait (I31).
//   - While the target of a slot migration catches up, commands that write to those slots wait.
//   - While the lease of a master has expired, all commands that use keys wait (I24).
//
// pause_reason.cc calls these functions. Any loop may call them.
#pragma once

#include <cstdint>

#include "command_api/request.h"

namespace cobnut {

bool uses_closed_slot(const Request& request, const Server& server);
bool uses_throttled_slot(const Request& request, const Server& server);
// `is_gathered` is true if the request is read again from the client's input after its wait.
bool needs_lapsed_lease(const Request& request, const Server& server, int64_t now_ms,
                        bool is_gathered);

}  // namespace cobnut
