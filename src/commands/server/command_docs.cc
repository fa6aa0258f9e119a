#include "commands/server/command_docs.h"

#include <map>
#include <vector>

#include "base/assert.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/syntax.h"
#include "command_api/table.h"
#include "commands/families.h"

namespace cobnut {
namespace {

void reply_doc_flags(Reply& reply, Bytes name, std::span<const Bytes> names) {
  reply.bulk(name);
  reply.set(names.size());
  for (const Bytes flag : names) reply.simple(flag);
}

std::vector<Bytes> argument_flags(const ArgumentDoc& argument) {
  std::vector<Bytes> flags;
  if (argument.optional) flags.emplace_back("optional");
  if (argument.multiple) flags.emplace_back("multiple");
  if (argument.multiple_token) flags.emplace_back("multiple_token");
  return flags;
}

void reply_arguments(Reply& reply, std::span<const ArgumentDoc> arguments);

// Only the fields that say something; their number comes first.
void reply_argument(Reply& reply, const ArgumentDoc& argument) {
  const std::vector<Bytes> flags = argument_flags(argument);
  const bool shown = argument.arguments.empty();  // redis-cli's hints show it by its display_text
  size_t fields = 2;
  fields += shown;
  fields += argument.key_spec >= 0;
  fields += argument.token.has_value();
  fields += !argument.since.empty();
  fields += !argument.deprecated_since.empty();
  fields += !flags.empty();
  fields += !argument.arguments.empty();
  reply.map(fields);
  reply_pair(reply, "name", argument.name);
  reply_pair(reply, "type", argument.type);
  if (shown) reply_pair(reply, "display_text", argument.name);
  if (argument.key_spec >= 0) reply_pair(reply, "key_spec_index", argument.key_spec);
  if (argument.token) reply_pair(reply, "token", *argument.token);
  if (!argument.since.empty()) reply_pair(reply, "since", argument.since);
  if (!argument.deprecated_since.empty())
    reply_pair(reply, "deprecated_since", argument.deprecated_since);
  if (!flags.empty()) reply_doc_flags(reply, "flags", flags);
  if (!argument.arguments.empty()) reply_arguments(reply, argument.arguments);
}

void reply_arguments(Reply& reply, std::span<const ArgumentDoc> arguments) {
  reply.bulk("arguments");
  reply.array(arguments.size());
  for (const ArgumentDoc& argument : arguments) reply_argument(reply, argument);
}

// Lines of a version, a blank and a note.
void reply_doc_history(Reply& reply, Bytes history) {
  const std::vector<Bytes> lines = split_parts<Bytes>(history, '\n');
  reply.bulk("history");
  reply.set(lines.size());
  for (const Bytes line : lines) {
    const size_t blank = line.find(' ');
    reply.array(2);
    reply.bulk(line.substr(0, blank));
    reply.bulk(blank == Bytes::npos ? Bytes() : line.substr(blank + 1));
  }
}

void reply_document(Reply& reply, const CommandSpec& spec) {
  Result<std::vector<ArgumentDoc>> arguments = parse_syntax(spec.syntax);
  ASSERT(arguments.ok());  // a test reads all rows
  std::vector<Bytes> flags;
  if (!spec.deprecated_since.empty()) flags.emplace_back("deprecated");
  if (spec.flags & kSystem) flags.emplace_back("syscmd");
  const bool deprecated = !spec.deprecated_since.empty();
  size_t fields = 4;
  fields += !flags.empty();
  fields += deprecated ? 2 : 0;
  fields += !spec.history.empty();
  fields += !arguments->empty();
  fields += !spec.subcommands.empty();
  reply.map(fields);
  reply_pair(reply, "summary", spec.summary);
  reply_pair(reply, "since", spec.since);
  reply_pair(reply, "group", spec.group);
  reply_pair(reply, "complexity", spec.complexity);
  if (!flags.empty()) reply_doc_flags(reply, "doc_flags", flags);
  if (deprecated) {
    reply_pair(reply, "deprecated_since", spec.deprecated_since);
    reply_pair(reply, "replaced_by", spec.replaced_by);
  }
  if (!spec.history.empty()) reply_doc_history(reply, spec.history);
  if (!arguments->empty()) reply_arguments(reply, *arguments);
  if (spec.subcommands.empty()) return;
  reply.bulk("subcommands");
  std::vector<const CommandSpec*> subcommands;
  for (const CommandSpec& subcommand : spec.subcommands) subcommands.push_back(&subcommand);
  reply_docs(reply, subcommands);
}

std::string reference_of(const CommandSpec& spec) {
  std::string text = "`" + to_upper(spec.name) + "`";
  if (spec.subcommands.empty()) return text;
  const auto own_name = [&](const CommandSpec& sub) {
    return sub.name.substr(spec.name.size() + 1);
  };
  return text + " (" + to_upper(join(spec.subcommands, ", ", own_name)) + ")";
}

std::string written_argument(const ArgumentDoc& argument) {
  const bool is_choice = argument.type == "oneof";
  const std::string token(argument.token.value_or(""));
  std::string value = argument.type == "pure-token" ? "" : argument.name;
  if (!argument.arguments.empty())
    value = join(argument.arguments, is_choice ? " | " : " ", written_argument);
  if (is_choice && (!argument.optional || argument.multiple || !token.empty()))
    value = "<" + value + ">";
  std::string text = token + (token.empty() || value.empty() ? "" : " ") + value;
  if (argument.multiple) text += " [" + (argument.multiple_token ? text : value) + " ...]";
  return argument.optional ? "[" + text + "]" : text;
}

std::string syntax_line(const CommandSpec& spec) {
  Result<std::vector<ArgumentDoc>> arguments = parse_syntax(spec.syntax);
  ASSERT(arguments.ok());  // a test reads all rows
  return to_upper(spec.name) + "\t" + std::string(spec.since) + "\t" +
         join(*arguments, " ", written_argument) + "\n";
}

}  // namespace

void reply_docs(Reply& reply, std::span<const CommandSpec* const> specs) {
  reply.map(specs.size());
  for (const CommandSpec* spec : specs) {
    reply.bulk(spec->name);
    reply_document(reply, *spec);
  }
}

std::string command_table_markdown() {
  const CommandTable table(command_families());
  std::map<std::string_view, std::vector<const CommandSpec*>> groups;
  for (const CommandSpec* spec : table.all()) groups[spec->group].push_back(spec);
  std::string text = "| group | commands |\n|---|---|\n";
  for (const auto& [group, specs] : groups) {
    text += "| " + std::string(group) + " | ";
    for (const CommandSpec* spec : specs) {
      if (spec != specs.front()) text += ", ";
      text += reference_of(*spec);
    }
    text += " |\n";
  }
  return text;
}

std::string command_syntax_lines() {
  const CommandTable table(command_families());
  std::string text;
  for (const CommandSpec* spec : table.all()) {
    if (spec->run != nullptr) text += syntax_line(*spec);
    for (const CommandSpec& subcommand : spec->subcommands) text += syntax_line(subcommand);
  }
  return text;
}

}  // namespace cobnut
