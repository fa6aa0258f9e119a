// What the stores must know of the running request as a whole: a command, an EXEC or a script.
// executor/stores/store_gate.h begins it anew for each request that may touch a store.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut {

struct StoreRequest {
  uint64_t first_number = 0;  // the sequence number of its first change in an outbox, or 0
  // The error with which a command was refused for a store's sake, unless a script has caught it.
  std::string refusal;
  std::string refusal_in_script;  // the last such error that a script has got

  void note_uncaught(Bytes error) {
    if (refusal.empty() && error == refusal_in_script) refusal = error;
  }
};

}  // namespace cobnut
