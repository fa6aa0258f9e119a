#include "sentinel/call.h"

#include <vector>

#include "base/text.h"

namespace cobnut::sentinel {

bool turn_away_if_outside(Call& call) {
  if (!call.member.standing().is_outside()) return false;
  call.client.is_closing = true;
  return true;
}

void reply_help(Call& call, std::span<const Command> subcommands) {
  std::vector<std::string> lines = {to_upper(call.args[0]) +
                                    " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  for (const Command& command : subcommands) {
    if (command.summary.empty()) continue;
    std::string& usage = lines.emplace_back(to_upper(command.name.substr(call.args[0].size() + 1)));
    if (!command.arguments.empty()) usage.append(" ").append(command.arguments);
    lines.push_back("    " + std::string(command.summary));
  }
  call.reply.array(lines.size());
  for (const std::string& line : lines) call.reply.simple(line);
}

}  // namespace cobnut::sentinel
