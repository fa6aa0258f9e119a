// Makes the commands that create an index of the source here. Cobnut's own parser decides what they
// must leave out, and each loss becomes a finding of the index. Any thread, no state.
#pragma once

#include <optional>
#include <vector>

#include "main/check/index_info.h"
#include "main/into/link.h"

namespace cobnut::check {

// ENSURES: FT.CREATE accepts the result. Returns nothing if no such index can be created.
std::optional<into::Words> create_command(SourceIndex& index);

// Returns an FT.SYNUPDATE for each group of a reply of FT.SYNDUMP.
std::vector<into::Words> synonym_commands(SourceIndex& index, const into::Answer& dump);

}  // namespace cobnut::check
