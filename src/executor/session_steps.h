// Updates of a session's state before and after each of its commands, however the command runs.
// Only the session's own loop calls these functions.
#pragma once

#include "clients/session.h"

namespace cobnut {

// Records the session's last command (for CLIENT LIST), and notes if it may write (for WAIT).
// `spec` is nullptr for an unknown command.
inline void note_command(Session& session, const CommandSpec* spec) {
  session.info().last_command.store(spec, std::memory_order_relaxed);
  if (spec != nullptr && (spec->flags & (kWrite | kMayReplicate))) session.has_written = true;
}

// If the previous command was CLIENT REPLY SKIP, suppresses the reply of the current command.
inline void begin_skipped_reply(Session& session) {
  if (session.replies() == Session::ReplyMode::kSkipNext)
    session.set_replies(Session::ReplyMode::kSkip);
}

// Clears CLIENT CACHING and ASKING, which last for only one command or one transaction.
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
    case ReplyMode::kOffAfterExec:
      session.set_replies(ReplyMode::kOff);
      return session.output.take(reply);
    case ReplyMode::kSkipAfterExec:
      session.set_replies(ReplyMode::kSkipNext);
      return session.output.take(reply);
    case ReplyMode::kSkipNext:  // the command is CLIENT REPLY SKIP itself, which has no reply
    case ReplyMode::kOff:
      return;
  }
}

}  // namespace cobnut
