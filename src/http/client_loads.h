// The console's list of the clients with the highest load. Clients count only their totals, so the
// rates come from the totals that an earlier request has seen. It costs nothing while no page shows
// the list. Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "clients/clients.h"
#include "http/json.h"

namespace cobnut::http {

class ClientLoads {
 public:
  Json heaviest_json(Clients& clients, int64_t now_ms);  // `now_ms` is monotonic

 private:
  struct Totals {
    int64_t time_ms = 0;
    uint64_t commands = 0, bytes = 0;
  };
  using TotalsById = std::unordered_map<uint64_t, Totals>;
  struct Load;

  Load load_of(const ClientInfo& client, const Totals& now) const;

  // Rates count from `earlier_`. So they cover some time, however many pages ask.
  TotalsById earlier_, later_;
  int64_t later_ms_ = 0;
};

}  // namespace cobnut::http
