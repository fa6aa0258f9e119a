// The documentation that follows from the rows: COMMAND DOCS, and the manual's table of commands.
#pragma once

#include <span>
#include <string>

#include "command_api/command.h"

namespace cobnut {

// A map from their names to their documents.
void reply_docs(Reply& reply, std::span<const CommandSpec* const> specs);

// Markdown: a line for each group of commands, subcommands in parentheses.
std::string command_table_markdown();

// A line for each command and subcommand that can be run, with three columns between tabs: its
// name, its `since`, and its arguments as a manual writes them.
std::string command_syntax_lines();

}  // namespace cobnut
