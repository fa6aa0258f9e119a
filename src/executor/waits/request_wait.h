// What a request waits for from the stores of its keys. Before it runs, it may wait for loads, for
// its turn, or for room in the outbox. Afterwards it waits for each write-through that its reply
// shows. Times are monotonic. Owner: the thread that runs the request, and its loop between
// attempts.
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
  // Time at which the request stops waiting for a map that is being taken over or reset.
  int64_t shut_until_ms = 0;
  // The result of this request's Store::ask_columns(). Once that query is answered, the request
  // refuses a field that is not a column.
  uint64_t columns_query = 0;

  // The request's place in the write queues of its keys (executor/stores/write_turns.h). The
  // destructor gives the place up, however the request ends.
  struct Turn {
    const SignalPointer signal = std::make_shared<Signal>();
    ~Turn() { signal->fire(); }
  };
  std::unique_ptr<Turn> turn;
  // The ticket of the previous write in the same pipeline, if that write has no reply yet.
  TicketPointer after;

  std::vector<TicketPointer> tickets;
  int64_t tickets_until_ms = 0;
  // Drops the tickets of writes that the stores have accepted, and returns the next one to wait
  // for. Returns nullptr if the reply need not wait any longer.
  Signal* next_ticket(int64_t now_ms);
  // Returns the error that replaces the reply, or an empty string if there is none. Call it after
  // next_ticket() has returned nullptr.
  std::string tickets_error() const;

  // A read, or a command on one key, runs again if it has built on a value that the row lacks
  // (O19). Call this after next_ticket() has returned nullptr. True: the wait begins anew.
  bool prepare_to_run_again(int64_t now_ms);
  bool may_run_again = false;
  bool has_followed = false;  // it has not waited for a pending write-through of its keys
  int64_t runs_until_ms = 0;  // it runs again no later than this; 0: this is its first run

  // Notes a key that the request has sent to a store, so that an error can say whether other keys
  // were sent too.
  void note_written(Bytes key);
  std::optional<std::string> first_written;
  bool has_written_more = false;
  bool is_atomic = false;  // all of these keys go into one transaction
};

// Returns the error reply for a write-through that has failed.
// REQUIRES: the ticket has fired with an error.
std::string error_of_ticket(const WriteTicket& ticket, bool has_other_keys);

}  // namespace cobnut
