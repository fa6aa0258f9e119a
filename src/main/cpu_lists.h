// server-cpulist and its siblings, which say on which CPUs each kind of thread may run.
#pragma once

#include <sched.h>

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

// Reads the syntax of `taskset -c`, such as "0,2-3,8-15:2". CPUs from CPU_SETSIZE on are left out.
std::optional<cpu_set_t> parse_cpu_list(Bytes text);

// Pins the calling thread and all later ones, so available_cpus() follows server-cpulist. As on
// Redis, a bad list does not prevent the start. It adds a warning to `notes`.
// REQUIRES: no thread has been started
void apply_cpu_lists(const Options& options, std::vector<std::string>& notes);

}  // namespace cobnut
