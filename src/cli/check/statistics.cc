#include "cli/check/statistics.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "cli/link.h"

namespace cobnut::cli::check {
namespace {

constexpr size_t kLibrariesMax = 1000;  // Clients choose these names.

void add_count(int64_t& sum, const std::string& text) {
  sum += std::clamp<int64_t>(parse_int(text).value_or(0), 0, INT64_MAX - sum);
}

}  // namespace

void Statistics::add_commandstats(Bytes info) {
  constexpr Bytes kPrefix = "cmdstat_";
  for (const auto& [name, line] : fields_of(info, '\n', ':')) {
    Fields numbers = fields_of(line, ',', '=');
    if (!name.starts_with(kPrefix) || numbers["calls"] == "0") continue;
    Calls& calls = commands[to_lower(name.substr(kPrefix.size()))];
    add_count(calls.all, numbers["calls"]);
    add_count(calls.failed, numbers["failed_calls"]);
  }
}

void Statistics::add_clients(Bytes client_list) {
  while (!client_list.empty()) {
    Fields client = fields_of(take_until(client_list, '\n'), ' ', '=');
    const std::string command = to_lower(client["cmd"]);
    const bool is_server = client["flags"].find_first_of("MS") != std::string::npos;
    if (is_server || command.empty() || command == "null" || command == "client|list") continue;
    commands.try_emplace(command, Calls{.all = 1});
    if (client["lib-name"].empty()) continue;
    const std::string library = client["lib-name"] + " " + client["lib-ver"];
    if (libraries.size() < kLibrariesMax || libraries.contains(library)) libraries[library]++;
  }
}

}  // namespace cobnut::cli::check
