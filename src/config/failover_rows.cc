// The rows of the options about failover groups.
#include <algorithm>
#include <string>

#include "config/durations.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/seeds.h"

namespace cobnut {
namespace {

// Clients split Sentinel's events at spaces, and its lines of INFO at commas.
std::string check_master_name(std::string& name) {
  constexpr size_t kBytesMax = 128;
  const auto is_plain = [](char c) { return c >= '!' && c <= '~' && c != ','; };
  if (!name.empty() && name.size() <= kBytesMax && std::ranges::all_of(name, is_plain)) return "";
  return "the name must have 1 to 128 printable ASCII characters, without spaces and commas";
}

std::string check_busy_time(std::string& text) {
  return parse_duration_ms(text, kDayMs) ? "" : "argument must be none, or a duration up to 1d";
}

const Option kFailoverRows[] = {
    {.name = "failover-peers",
     .field = &Options::failover_peers,
     .runtime = Runtime::kUnkept,
     .ours = true,
     .is_multi_arg = true,
     .check = check_failover_peers,
     .doc = "The 3 to 7 members of a failover group, this server included, each as host:port or "
            "host:port@bus-port. Give all members the same list; empty: there is no group. A "
            "member takes bind, port and cluster-port from its own entry, unless they are set."},
    {.name = "failover-vote-only",
     .field = &Options::failover_vote_only,
     .ours = true,
     .doc = "This member of a failover group holds no keys, and only votes."},
    {.name = "failover-on-fault",
     .field = &Options::failover_on_fault,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "The master of a failover group gives way to a fit replica if its disk is full, broken "
            "or hangs, or if the other members cannot reach one of its ports."},
    {.name = "failover-on-busy",
     .field = &Options::failover_on_busy,
     .runtime = Runtime::kShared,
     .ours = true,
     .check = check_busy_time,
     .doc = "With failover-on-fault, the master also gives way if a command or a script runs for "
            "this long, such as 3s; none: never."},
    {.name = "master-port",
     .field = &Options::master_port,
     .max = 65535,
     .ours = true,
     .doc = "Port on which each member of a failover group leads to the present master; 0: none. "
            "In a group the default is port + 1, if that is free. Only a port that is set counts "
            "for readiness and elections."},
    {.name = "sentinel-port",
     .field = &Options::sentinel_port,
     .max = 65535,
     .ours = true,
     .doc = "Port on which a member of a failover group speaks Sentinel's protocol; 0: none."},
    {.name = "failover-plain-clients",
     .field = &Options::failover_plain_clients,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "master-port and sentinel-port take clients without TLS even with tls-replication or "
            "port 0."},
    {.name = "sentinel-master-name",
     .field = &Options::sentinel_master_name,
     .runtime = Runtime::kShared,
     .ours = true,
     .check = check_master_name,
     .doc = "Name by which clients ask sentinel-port for the master."},
    {.name = "sentinel-requirepass",
     .field = &Options::sentinel_requirepass,
     .runtime = Runtime::kShared,
     .ours = true,
     .secret = true,
     .check = check_requirepass,
     .doc = "Password of sentinel-port; empty: none."},
};

}  // namespace

std::span<const Option> failover_rows() { return kFailoverRows; }

}  // namespace cobnut
