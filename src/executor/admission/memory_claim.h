// Decides whether a command may make the server hold more for its client (clients/held_memory.h).
//
// maxmemory-clients limits that memory by closing clients (client_memory.h). Without that option,
// all clients share room_beside_data(), and a command that needs more is refused. Clients that hold
// little may exceed that room by a quarter, so that one client cannot lock out the others.
#pragma once

#include <cstddef>

#include "clients/held_memory.h"
#include "command_api/command.h"

namespace cobnut {

// It reserves the bytes while it lives, so that commands on other threads cannot get the same room.
// The command adds what it keeps to ClientInfo::held.
class MemoryClaim {
 public:
  MemoryClaim(Context& cx, size_t bytes);
  explicit operator bool() const { return is_granted_; }  // false: the error is replied

 private:
  bool reserve(Context& cx, size_t bytes);

  HeldMemory reserved_;
  const bool is_granted_;
};

}  // namespace cobnut
