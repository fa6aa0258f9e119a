#include "net/gathering/departures.h"

#include <utility>

#include "net/loop_thread.h"

namespace cobnut {

void Departures::note(Connection& connection) {
  if (connection.info().commands.get() >= kCommandsMin) candidates_.push_back(&connection);
}

// A move that would only swap the counts of two loops is left out.
LoopThread& Departures::place_of(const Connection& connection, bool gathers) const {
  const Server& server = loop_.home().server;
  if (connection.is_pinned()) return loop_;
  if (gathers) return static_cast<LoopThread&>(*server.loops.front());
  LoopThread& emptiest = loop_with_fewest_connections(server);
  return emptiest.connections() + 1 < loop_.connections() ? emptiest : loop_;
}

// A connection that cannot move now is noted again with its next reply.
void Departures::begin_moves() {
  const bool gathers = loop_.home().server.gathers_clients.load();
  for (Connection* connection : std::exchange(candidates_, {})) {
    if (!connection->can_move_now()) continue;
    connection->set_gathered(gathers);
    LoopThread& to = place_of(*connection, gathers);
    if (&to == &loop_ || !to.expect_connection()) continue;
    loop_.uncount_connection();
    loop_.unlink(*connection);
    moves_.emplace(connection, Move{to, connection->leave()});
  }
}

// Another client may have pinned it since begin_moves(), by CLIENT TRACKING with REDIRECT.
void Departures::hand_over(Connection& connection) {
  const Move move = std::move(moves_.extract(&connection).mapped());
  const auto arrival = [&connection, move] { move.to.take_over(connection, move.socket); };
  if (loop_.home().server.clients.move(connection.info(), move.to, move.to.home(), arrival)) {
    loop_.home().counters.connections_moved.add();
  } else {
    loop_.count_connection();
    move.to.uncount_connection();
    loop_.take_over(connection, move.socket);
  }
}

}  // namespace cobnut
