// Makes the commands that create an index of the source here. Cobnut's own parser decides what they
// must leave out, and each loss becomes a finding of the index. Any thread, no state.
#pragma once

#include <optional>
#include <vector>

#include "cli/check/index_info.h"
#include "cli/link.h"

namespace cobnut::cli::check {

// ENSURES: FT.CREATE accepts the result. Returns nothing if no such index can be created.
std::optional<Words> create_command(SourceIndex& index);

// Returns an FT.SYNUPDATE for each group of a reply of FT.SYNDUMP.
std::vector<Words> synonym_commands(SourceIndex& index, const Answer& dump);

}  // namespace cobnut::cli::check
