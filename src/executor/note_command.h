// What a session remembers of each command that it sends, in whichever way that runs.
#pragma once

#include "clients/session.h"

namespace cobnut {

// For CLIENT LIST and for WAIT. `spec` is nullptr for an unknown command. The session's own loop.
inline void note_command(Session& session, const CommandSpec* spec) {
  session.info().last_command.store(spec, std::memory_order_relaxed);
  if (spec != nullptr && (spec->flags & (kWrite | kMayReplicate))) session.has_written = true;
}

}  // namespace cobnut
