// Unwraps a Cobnut-only command from the ECHO in which the master has hidden it
// (replication/master/converter.h). It keeps no state.
#pragma once

#include <span>

#include "base/arena.h"
#include "replication/master/converter.h"
#include "resp/parser.h"

namespace cobnut::replication {

// Calls f(std::span<const Bytes>) with the command hidden in `echo`. Does nothing if the ECHO hides
// no command that a Cobnut replica runs.
template <typename F>
void with_hidden_command(std::span<const Bytes> echo, F f) {
  if (echo.size() != 2 ||
      !(echo[1].starts_with(Converter::kHiddenMark) || echo[1].starts_with(Converter::kStreamMark)))
    return;
  RequestParser parser;
  Arena arena;
  const RequestParser::Outcome read = parser.next(echo[1].substr(Converter::kHiddenMark.size()),
                                                  {.bulk_bytes_max = UINT32_MAX}, arena);
  if (read == RequestParser::Outcome::kRequest && !parser.argv().empty()) f(parser.argv());
}

}  // namespace cobnut::replication
