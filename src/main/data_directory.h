// What a start finds in `dir`, and which options follow from that. The main thread calls these
// functions after it has entered `dir`.
#pragma once

#include <string>
#include <vector>

#include "base/descriptor.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

// Fills `options.found`, and implies the options again. It changes no file, so --check-config calls
// it too. An error stops the start.
Status inspect_data_directory(Options& options);

// Tells later servers in the same `dir` that dump.rdb is taken, for as long as the result is open.
// If an earlier server has taken it, this one writes it only where the options or commands say so.
Descriptor claim_dump_file(Options& options, std::vector<std::string>& notes);

// Notes for the next start whether this run has the AOF. Call it when the start has succeeded.
void note_kind_of_run(const Options& options);

}  // namespace cobnut
