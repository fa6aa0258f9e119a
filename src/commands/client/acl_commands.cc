// ACL, as far as it needs no users but the one that there is: `default`.
#include <algorithm>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "command/arguments.h"
#include "command/introspection.h"
#include "command/table.h"
#include "command/well_formed.h"
#include "commands/families.h"

namespace cobnut {
namespace {

// The full names of the commands and subcommands in a category.
std::vector<Bytes> names_in_category(Bytes category) {
  std::vector<Bytes> names;
  const auto look_at = [&](const CommandSpec& spec) {
    const std::vector<std::string_view> categories = acl_categories(spec);
    if (std::ranges::find(categories, category) != categories.end())
      names.push_back(full_name(spec));
  };
  for (const CommandSpec* spec : command_table().all()) {
    look_at(*spec);
    for (const CommandSpec& subcommand : spec->subcommands) look_at(subcommand);
  }
  return names;
}

void reply_bulks(Context& cx, std::span<const Bytes> words) {
  cx.reply.array(words.size());
  for (const Bytes word : words) cx.reply.bulk(word);
}

void cmd_acl_cat(Context& cx, Args args) {
  constexpr int kShownMax = 128;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  const std::span<const std::string_view> known = acl_categories();
  if (args.size() == 2) return reply_bulks(cx, known);
  const auto category =
      std::ranges::find_if(known, [&](Bytes name) { return equal_ignore_case(name, args[2]); });
  if (category == known.end())
    return cx.reply.error_format(err::kUnknownCategory, std::min(shown_size(args[2]), kShownMax),
                                 args[2].data());
  reply_bulks(cx, names_in_category(*category));
}

void cmd_acl_genpass(Context& cx, Args args) {
  constexpr int64_t kBitsDefault = 256, kBitsMax = 4096, kBitsOfDigit = 4;
  if (args.size() > 3) return reply_subcommand_syntax(cx, args);
  const std::optional<int64_t> bits =
      args.size() == 3 ? integer_argument(cx, args[2]) : std::optional(kBitsDefault);
  if (!bits) return;
  if (*bits <= 0 || *bits > kBitsMax) return cx.reply.error(err::kPasswordBits);
  cx.reply.bulk(random_hex(static_cast<size_t>((*bits + kBitsOfDigit - 1) / kBitsOfDigit)));
}

void cmd_acl_help(Context& cx, Args) {
  constexpr Bytes kLines[] = {
      "CAT [<category>]", "    The categories of commands, or the commands in one of them.",
      "GENPASS [<bits>]", "    A random password of 256 bits, or of as many as you say.",
      "WHOAMI",           "    The user of this connection.",
  };
  reply_help(cx, kLines);
}

void cmd_acl_whoami(Context& cx, Args) { cx.reply.bulk("default"); }

constexpr uint32_t kAnytime = kNoscript | kLoading | kStale;

constexpr CommandSpec kAclTable[] = {
    {.name = "acl|cat",
     .run = cmd_acl_cat,
     .arity = -2,
     .flags = kAnytime | kSolo,
     .group = "server",
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of commands",
     .summary = "Lists the categories of commands, or the commands in one of them.",
     .syntax = "[category]"},
    {.name = "acl|genpass",
     .run = cmd_acl_genpass,
     .arity = -2,
     .flags = kAnytime | kSolo,
     .group = "server",
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Makes a random password.",
     .syntax = "[bits:integer]"},
    {.name = "acl|help",
     .run = cmd_acl_help,
     .arity = 2,
     .flags = kLoading | kStale,
     .group = "server",
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands of ACL."},
    {.name = "acl|whoami",
     .run = cmd_acl_whoami,
     .arity = 2,
     .flags = kAnytime,
     .group = "server",
     .since = "6.0.0",
     .complexity = "O(1)",
     .summary = "Returns the user of the connection."},
};

constexpr CommandSpec kAclRows[] = {
    {.name = "acl",
     .arity = -2,
     .group = "server",
     .since = "6.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "A container for commands that look at users and their rights.",
     .subcommands = kAclTable},
};
static_assert(well_formed(kAclRows));

}  // namespace

constinit const std::span<const CommandSpec> kAclCommands{kAclRows};

}  // namespace cobnut
