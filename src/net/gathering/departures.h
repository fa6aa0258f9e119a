// Moves the connections of one loop to the loops where they belong (README.md). Owner: that loop.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "io/connected_socket.h"

namespace cobnut {

class Connection;
class LoopThread;

class Departures {
 public:
  // A client is gathered only after so many commands. So a short connection does not pay for a
  // move, and a subscriber is pinned where it was accepted.
  static constexpr uint64_t kCommandsMin = 16;

  explicit Departures(LoopThread& loop) : loop_(loop) {}

  // Notes a connection that was active in this turn, and may be on the wrong loop.
  void note(Connection& connection);
  void forget(Connection& connection) { std::erase(candidates_, &connection); }
  bool has_candidates() const { return !candidates_.empty(); }
  // REQUIRES: it is the last step of the turn, so nothing runs before the handles have closed.
  void begin_moves();
  void hand_over(Connection& connection);  // Its handle has closed.

 private:
  struct Move {
    LoopThread& to;
    ConnectedSocket socket;
  };

  LoopThread& place_of(const Connection& connection, bool gathers) const;

  LoopThread& loop_;
  std::vector<Connection*> candidates_;  // One may stand here twice.
  std::unordered_map<Connection*, Move> moves_;
};

}  // namespace cobnut
