// What a request waits for from the stores of its keys: before it runs, for loads, for its turn or
// for room in the outbox; afterwards, for each write-through that its reply shows. Owner: the
// thread that runs the request, and in between its loop. Times are monotonic.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "executor/waits/fetch.h"
#include "shard/outbox.h"

namespace cobnut {

struct RequestWait : FetchWait {
  int64_t shut_until_ms = 0;  // when it gives up on a map that is taken over or reset
  // The Store::ask_columns() after which the request refuses a field that is no column.
  uint64_t columns_query = 0;

  // Its place in the queues of its keys (executor/stores/write_turns.h). It leaves them however the
  // request ends.
  struct Turn {
    const SignalPointer signal = std::make_shared<Signal>();
    ~Turn() { signal->fire(); }
  };
  std::unique_ptr<Turn> turn;
  // The ticket of the previous write in its pipeline, if that has no reply yet.
  TicketPointer after;

  std::vector<TicketPointer> tickets;
  int64_t tickets_until_ms = 0;
  // Forgets the tickets of writes that the stores have taken. nullptr: the reply waits no more.
  Signal* next_ticket(int64_t now_ms);
  // The error that replaces the reply, once there is no next_ticket(); empty: there is none.
  std::string tickets_error() const;

  // A refusal says whether the request has given other keys to a store.
  void note_written(Bytes key);
  std::optional<std::string> first_written;
  bool has_written_more = false;
};

// REQUIRES: the ticket has fired with an error.
std::string error_of_ticket(const WriteTicket& ticket, bool has_other_keys);

}  // namespace cobnut
