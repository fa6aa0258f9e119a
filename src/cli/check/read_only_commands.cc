#include "cli/check/read_only_commands.h"

#include <algorithm>

#include "base/text.h"

namespace cobnut::cli::check {
namespace {

// The names are those of ACL rules.
constexpr Bytes kServerCommands[] = {"info",          "config|get",    "client|list",
                                     "module|list",   "function|list", "acl|list",
                                     "cluster|slots", "cluster|info"};

constexpr Bytes kSentinelCommands[] = {"sentinel|masters", "sentinel|replicas"};

constexpr Bytes kKeyCommands[] = {
    "select",   "dbsize",         "scan",         "randomkey",       "type",
    "pttl",     "dump",           "memory|usage", "object|encoding", "strlen",
    "hlen",     "llen",           "scard",        "zcard",           "xlen",
    "getrange", "lrange",         "hscan",        "sscan",           "zscan",
    "xrange",   "xrevrange",      "xpending",     "xinfo|groups",    "xinfo|consumers",
    "hpttl",    "client|no-touch"};

constexpr Bytes kSearchCommands[] = {"ft._list", "ft.info", "ft.syndump", "ft.aliaslist",
                                     "ft.config|get"};

}  // namespace

bool is_read_only(const Words& request) {
  const std::string name = to_lower(request.at(0));
  const std::string whole = request.size() > 1 ? name + "|" + to_lower(request[1]) : name;
  const auto has_it = [&](std::span<const Bytes> names) {
    return std::ranges::count(names, name) > 0 || std::ranges::count(names, whole) > 0;
  };
  return has_it(kServerCommands) || has_it(kSentinelCommands) || has_it(kKeyCommands) ||
         has_it(kSearchCommands);
}

std::vector<Bytes> commands_for_data_servers() {
  std::vector<Bytes> names(std::begin(kServerCommands), std::end(kServerCommands));
  names.insert(names.end(), std::begin(kKeyCommands), std::end(kKeyCommands));
  names.insert(names.end(), std::begin(kSearchCommands), std::end(kSearchCommands));
  return names;
}

}  // namespace cobnut::cli::check
