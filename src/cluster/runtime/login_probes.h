// LoginProbes decides when a member of a failover group tries a new login at each peer. A probe is
// an ordinary link that is closed after its login, so every version answers it.
//
// A probe goes to the address at which the entry has last answered a login. An entry that has never
// answered needs no probe, because the bus keeps dialing it.
//
// The class does no I/O. Only the bus thread uses it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/bus_step.h"

namespace cobnut::cluster {

class LoginProbes {
 public:
  static constexpr int64_t kPeriodMs = 2000;

  // Call it when the login of any outgoing link has ended. Returns true if that link is a probe.
  bool end_login(const std::string& host, const action::Connect& to, bool is_answered,
                 int64_t now_ms);
  // Returns the probes to open now. Each entry has at most one under way.
  std::vector<action::Connect> take_due(const std::vector<Seed>& peers, int64_t now_ms,
                                        const std::function<LinkId()>& new_link_id);

 private:
  struct Target {
    action::Connect to;
    LinkId probe = 0;  // It is 0 while no probe is under way.
    int64_t due_ms = 0;
  };

  std::map<std::pair<std::string, uint16_t>, Target> targets_;  // by host and bus port
};

}  // namespace cobnut::cluster
