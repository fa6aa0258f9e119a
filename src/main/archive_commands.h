// What the command line does with an archive. The first two return the exit status.
#pragma once

#include "base/result.h"
#include "config/flags.h"

namespace cobnut {

int run_list_archive(const CommandLine& line);
int run_restore(const CommandLine& line);

// For --check-config: it writes, reads, lists and deletes an object.
Status try_archive(const Options& options);

}  // namespace cobnut
