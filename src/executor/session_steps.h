// What happens to a session around each of its commands, in whichever way that command runs. The
// session's own loop.
#pragma once

#include "clients/session.h"

namespace cobnut {

// For CLIENT LIST and for WAIT. `spec` is nullptr for an unknown command.
inline void note_command(Session& session, const CommandSpec* spec) {
  session.info().last_command.store(spec, std::memory_order_relaxed);
  if (spec != nullptr && (spec->flags & (kWrite | kMayReplicate))) session.has_written = true;
}

// CLIENT REPLY SKIP applies to the command after it, which runs now.
inline void begin_skipped_reply(Session& session) {
  if (session.replies() == Session::ReplyMode::kSkipNext)
    session.set_replies(Session::ReplyMode::kSkip);
}

// CLIENT CACHING and ASKING last for one command, or for one transaction.
inline void end_one_shot_modes(Session& session) {
  if (!session.has_modes || session.queueing()) return;
  if (session.has_chosen_next()) session.choose_next(false);
  session.set_asking(false);
}

// Gives a complete reply to its client, unless CLIENT REPLY has turned replies off.
inline void append_reply(Session& session, Output& reply) {
  using ReplyMode = Session::ReplyMode;
  switch (session.replies()) {
    case ReplyMode::kOn:
      return session.output.take(reply);
    case ReplyMode::kSkip:
      return session.set_replies(ReplyMode::kOn);
    case ReplyMode::kSkipNext:  // CLIENT REPLY SKIP itself
    case ReplyMode::kOff:
      return;
  }
}

}  // namespace cobnut
