// The modes --check and --report. They change nothing, and write to stderr.
#pragma once

#include "store_program/settings.h"

namespace cobnut::store_program {

constexpr int kExitWrong = 1, kExitUnavailable = 2;

// Returns the exit status. A report has the lines of store_protocol/store_protocol.h.
int check_store(const Settings& settings, bool is_report);

}  // namespace cobnut::store_program
