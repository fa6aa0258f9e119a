// What a request waits for from the stores of its keys: before it runs, for loads or for room in
// the outbox; afterwards, for each write-through that its reply shows. Owner: the thread that runs
// the request, and in between its loop. Times are monotonic.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "executor/waits/fetch.h"
#include "shard/outbox.h"

namespace cobnut {

struct StoreWait : FetchWait {
  int64_t shut_until_ms = 0;  // when it gives up on a map that is taken over or reset
  // The Store::ask_columns() after which the request refuses a field that is no column.
  uint64_t columns_question = 0;

  std::vector<TicketPointer> tickets;
  int64_t tickets_until_ms = 0;
  // Forgets the tickets of writes that the stores have taken. nullptr: the reply waits no more.
  Signal* next_ticket(int64_t now_ms) {
    std::erase_if(tickets, [](const TicketPointer& ticket) {
      return ticket->has_fired() && ticket->error.empty();
    });
    for (auto at = tickets.rbegin(); at != tickets.rend() && now_ms < tickets_until_ms; ++at) {
      if (!(*at)->has_fired()) return at->get();
    }
    return nullptr;
  }
  // The error that replaces the reply, once there is no next_ticket(); empty: there is none.
  std::string tickets_error() const {
    bool is_open = false;
    for (const TicketPointer& ticket : tickets) {
      if (!ticket->has_fired()) {
        is_open = true;
      } else if (!ticket->error.empty()) {
        return "STORE " + ticket->error;
      }
    }
    return is_open ? "STORE timeout: the write may still happen" : "";
  }
};

}  // namespace cobnut
