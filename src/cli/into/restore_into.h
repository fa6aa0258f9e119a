// `cobnut --restore SOURCE --into URL` brings keys back into a running deployment:
//
//   archive, backup or dump --> a temporary directory --> SourceServer --> KeyCopy --> Target
//
// The shards of a cluster's archive take this way one after another.
#pragma once

#include "config/flags.h"

namespace cobnut::cli::into {

int run_restore_into(const CommandLine& line);  // Returns the exit status.

}  // namespace cobnut::cli::into
