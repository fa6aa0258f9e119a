#include "cli/check/permissions.h"

#include <algorithm>

#include "cli/check/read_only_commands.h"

namespace cobnut::cli::check {
namespace {

// ACL SETUSER refuses the name of a command that the server lacks. A server says "unknown" before
// it looks at permissions or arguments, so the bare name tells.
Result<bool> server_has(Node& node, Bytes name) {
  constexpr Bytes kRecentCommands[] = {"client|no-touch", "function|list", "hpttl"};
  if (!name.starts_with("ft.") && std::ranges::count(kRecentCommands, name) == 0) return true;
  const size_t bar = name.find('|');
  Words request = {std::string(name.substr(0, bar))};
  if (bar != Bytes::npos) request.emplace_back(name.substr(bar + 1));
  Result<Answer> answer = node.ask(request);
  RETURN_IF_ERROR(answer);
  return refusal_of(*answer) != Refusal::kUnknown;
}

}  // namespace

Status advise_permissions(Source& source, Report& report) {
  if (std::ranges::none_of(source.masters, &Node::was_forbidden) &&
      std::ranges::none_of(source.replicas, &Node::was_forbidden))
    return Ok{};
  std::string rule = "ACL SETUSER cobnut-check on >PASSWORD ~*";
  for (const Bytes name : commands_for_data_servers()) {
    Result<bool> is_present = server_has(source.masters.front(), name);
    RETURN_IF_ERROR(is_present);
    if (*is_present) rule.append(" +").append(name);
  }
  Section& section = report.section("Permissions");
  section.note("The user lacks permissions. This command makes one that can run the whole check.");
  section.lines.push_back(std::move(rule));
  return Ok{};
}

}  // namespace cobnut::cli::check
