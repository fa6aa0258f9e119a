// MODULE, which lists what is built in, and LOLWUT.
#include <algorithm>
#include <string>

#include "base/random.h"
#include "base/text.h"
#include "base/version.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/module_types.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_module_list(Context& cx, Args) { reply_modules(cx.reply); }

constexpr Bytes kModuleHelp[] = {"LIST", "    The modules that are built in."};

// -- LOLWUT: cobnuts, which are hazelnuts, lying in rows

constexpr Bytes kNut[] = {
    R"(   .^.   )", R"(  /   \  )", R"( |     | )", R"( |:::::| )", R"(  \:::/  )", R"(   '-'   )",
};

// A nut in the shade of its neighbours: each line of it may lose a stroke or two.
std::string draw_nuts(int64_t columns, int64_t rows) {
  std::string drawing;
  for (int64_t row = 0; row < rows; row++) {
    for (const Bytes line : kNut) {
      std::string text(static_cast<size_t>(row % 2) * (line.size() / 2), ' ');
      for (int64_t column = 0; column < columns; column++) {
        for (const char c : line) text += c == ':' && fast_random() % 3 == 0 ? '.' : c;
      }
      text.resize(text.find_last_not_of(' ') + 1);
      drawing += text + "\n";
    }
  }
  return drawing;
}

// LOLWUT [VERSION version] [columns [rows]]: the version chooses nothing, there is one drawing.
void cmd_lolwut(Context& cx, Args args) {
  constexpr int64_t kColumnsMax = 40, kRowsMax = 40;  // nuts
  size_t at = 1;
  if (args.size() > 2 && equal_ignore_case(args[1], "version")) {
    if (!integer_argument(cx, args[2])) return;
    at = 3;
  }
  int64_t numbers[] = {5, 2};  // columns, rows
  for (int64_t& number : numbers) {
    if (at >= args.size()) break;
    const std::optional<int64_t> given = integer_argument(cx, args[at++]);
    if (!given) return;
    number = *given;
  }
  const std::string drawing = draw_nuts(std::clamp<int64_t>(numbers[0], 1, kColumnsMax),
                                        std::clamp<int64_t>(numbers[1], 1, kRowsMax));
  cx.reply.verbatim(drawing + "\nCobnuts, ripe in September. Redis ver. " + redis_version() + "\n",
                    "txt");
}

constexpr CommandSpec kModuleTable[] = {
    help_row<kModuleHelp>("module|help", "Explains the subcommands of MODULE.", "5.0.0"),
    {.name = "module|list",
     .run = cmd_module_list,
     .arity = 2,
     .flags = kAdmin | kNoscript,
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Lists the modules that are loaded.",
     .tips = "nondeterministic_output_order"},
};

constexpr CommandSpec kSmallRows[] = {
    {.name = "lolwut",
     .run = cmd_lolwut,
     .arity = -1,
     .flags = kReadonly | kFast,
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Draws something, and tells the version.",
     .syntax = "[VERSION version:integer]"},
    {.name = "module",
     .arity = -2,
     .since = "4.0.0",
     .summary = "A container for commands that look at modules.",
     .subcommands = kModuleTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kSmallCommands =
    command_rows<kSmallRows, kServerGroup>();

}  // namespace cobnut
