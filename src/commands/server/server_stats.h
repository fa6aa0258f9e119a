// Gathers what the metric table reads from the server and the operating system.
#pragma once

#include <vector>

#include "metrics/metric_table.h"
#include "server_state/server.h"

namespace cobnut {

// Fills the stats that these sections of INFO show. Others may keep their defaults.
// Any thread that may read server.options.
ServerStats gather_server_stats(Server& server, InfoSections sections);

// CONFIG RESETSTAT: counters of events, not of what is there now.
void reset_metrics(Server& server);

RequestTotals gather_request_times(const Server& server);  // summed over all loops

// The commands that some loop has counted since the start, in the order of the command table.
std::vector<const CommandSpec*> used_commands(const Server& server);

// How long a command took, on all loops. False: it never ran, or was not tracked.
bool gather_durations(const Server& server, const CommandSpec& spec, DurationCounts& counts);

}  // namespace cobnut
