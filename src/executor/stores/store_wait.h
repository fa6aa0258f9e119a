// What a request waits for from the stores of its keys: before it runs, for loads or for room in
// the outbox; afterwards, for its write-through. Owner: the thread that runs the request, and in
// between its loop. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "shard/loads.h"
#include "shard/outbox.h"

namespace cobnut {

struct StoreWait {
  int64_t began_ms = 0;  // 0: the request has not waited yet
  int64_t until_ms = 0;  // when it is tried again at the latest
  int64_t takeover_until_ms = 0;

  std::vector<LoadPointer> loads;  // it keeps their answers
  bool awaits_loads = false;
  uint64_t generation = 0;  // of Stores, for all other waits
  bool goes_on(uint64_t generation_now, int64_t now_ms) const {
    const auto is_open = [](const LoadPointer& load) { return !load->has_answer.load(); };
    return now_ms < until_ms &&
           (awaits_loads ? std::ranges::any_of(loads, is_open) : generation == generation_now);
  }

  std::vector<TicketPointer> tickets;
  int64_t tickets_until_ms = 0;
  // Forgets the tickets of writes that the stores have taken. True: the reply has to wait for more.
  bool awaits_tickets(int64_t now_ms) {
    std::erase_if(tickets, [](const TicketPointer& ticket) {
      return ticket->is_settled.load() && ticket->error.empty();
    });
    const auto is_open = [](const TicketPointer& ticket) { return !ticket->is_settled.load(); };
    return now_ms < tickets_until_ms && std::ranges::any_of(tickets, is_open);
  }
  // The error that replaces the reply, once awaits_tickets() is false; empty: there is none.
  std::string tickets_error() const {
    for (const TicketPointer& ticket : tickets) {
      if (ticket->is_settled.load() && !ticket->error.empty()) return "STORE " + ticket->error;
    }
    return tickets.empty() ? "" : "STORE timeout: the write may still happen";
  }
};

}  // namespace cobnut
