#include "executor/waits/request_wait.h"

#include <algorithm>

#include "base/errors.h"
#include "base/text.h"

namespace cobnut {

std::string error_of_ticket(const WriteTicket& ticket, bool has_other_keys) {
  constexpr size_t kKeyShown = 200;  // bytes
  const std::string head =
      "STORE " + ticket.outcome.error + "; '" + printable(ticket.key, kKeyShown);
  if (!ticket.outcome.is_refused) return head + "' may or may not be stored";
  return head + std::string(has_other_keys ? err::kOtherRowsMayBeStored : err::kRowNotStored);
}

void RequestWait::note_written(Bytes key) {
  if (!first_written) first_written = key;
  has_written_more |= *first_written != key;
}

Signal* RequestWait::next_ticket(int64_t now_ms) {
  std::erase_if(tickets, [](const TicketPointer& ticket) {
    return ticket->has_fired() && ticket->outcome.error.empty();
  });
  for (auto at = tickets.rbegin(); at != tickets.rend() && now_ms < tickets_until_ms; ++at) {
    if (!(*at)->has_fired()) return at->get();
  }
  return nullptr;
}

// A request that has written has its own ticket last.
bool RequestWait::prepare_to_run_again(int64_t now_ms) {
  if (tickets.empty() || !may_run_again || !tickets.back()->has_fired()) return false;
  const bool has_lost_basis =
      tickets.back()->outcome.has_lost_basis || (has_followed && !first_written);
  const int64_t end_ms = runs_until_ms != 0 ? runs_until_ms : tickets_until_ms;
  if (!has_lost_basis || now_ms >= end_ms) return false;
  *this = {};
  runs_until_ms = end_ms;
  return true;
}

std::string RequestWait::tickets_error() const {
  bool is_open = false;
  for (const TicketPointer& ticket : tickets) {
    if (!ticket->has_fired()) {
      is_open = true;
    } else if (!ticket->outcome.error.empty()) {
      const bool has_other_keys =
          has_written_more || first_written.value_or(ticket->key) != ticket->key;
      return error_of_ticket(*ticket, has_other_keys && !is_atomic);
    }
  }
  return is_open ? std::string(err::kStoreMayHappen) : "";
}

}  // namespace cobnut
