#include "executor/waits/request_wait.h"

#include <algorithm>

#include "base/errors.h"
#include "base/text.h"

namespace cobnut {

std::string error_of_ticket(const WriteTicket& ticket, bool has_other_keys) {
  constexpr size_t kKeyShown = 200;  // bytes
  const std::string head = "STORE " + ticket.error + "; '" + printable(ticket.key, kKeyShown);
  if (!ticket.is_refused) return head + "' may or may not be stored";
  return head + std::string(has_other_keys ? err::kOtherRowsMayBeStored : err::kRowNotStored);
}

void RequestWait::note_written(Bytes key) {
  if (!first_written) first_written = key;
  has_written_more |= *first_written != key;
}

Signal* RequestWait::next_ticket(int64_t now_ms) {
  std::erase_if(tickets, [](const TicketPointer& ticket) {
    return ticket->has_fired() && ticket->error.empty();
  });
  for (auto at = tickets.rbegin(); at != tickets.rend() && now_ms < tickets_until_ms; ++at) {
    if (!(*at)->has_fired()) return at->get();
  }
  return nullptr;
}

std::string RequestWait::tickets_error() const {
  bool is_open = false;
  for (const TicketPointer& ticket : tickets) {
    if (!ticket->has_fired()) {
      is_open = true;
    } else if (!ticket->error.empty()) {
      return error_of_ticket(
          *ticket, has_written_more || first_written.value_or(ticket->key) != ticket->key);
    }
  }
  return is_open ? std::string(err::kStoreMayHappen) : "";
}

}  // namespace cobnut
