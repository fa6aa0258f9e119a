// The console's list of the hosts whose connections were short, with their rates of the last
// seconds. Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <deque>

#include "clients/short_connections.h"
#include "http/json.h"

namespace cobnut::http {

class ShortClients {
 public:
  // About once a second, with the connections that have ended meanwhile. `now_ms` is monotonic.
  void add(ShortConnections ended, int64_t now_ms);
  Json busiest_json() const;

 private:
  struct Look {
    int64_t time_ms;
    ShortConnections ended;
  };

  std::deque<Look> looks_;  // oldest first; the oldest one only marks where the rates begin
};

}  // namespace cobnut::http
