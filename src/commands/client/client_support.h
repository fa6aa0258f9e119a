// What the files of client and connection commands share.
#pragma once

#include <algorithm>

#include "base/errors.h"
#include "command_api/arguments.h"
#include "command_api/command.h"
#include "executor/admission/memory_claim.h"

namespace cobnut {

// Printable ASCII without blanks, so that it fits in a field of CLIENT LIST.
inline bool fits_client_field(Bytes text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

// Checks a name for CLIENT SETNAME and HELLO. On a mistake it replies an error and returns false.
inline bool client_name_valid(Context& cx, Bytes name) {
  if (fits_client_field(name)) return static_cast<bool>(MemoryClaim(cx, name.size()));
  return failed(cx, err::kClientName);
}

// Ends MONITOR for RESET, if the session monitors. REQUIRES: this is the session's loop.
void stop_monitoring(Server& server, Session& session);

}  // namespace cobnut
