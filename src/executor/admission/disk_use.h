// Tells which writes help to get space back on the disk of the AOF.
#pragma once

#include "server_state/disk_use.h"

namespace cobnut {

struct AdmissionRequest;
struct CommandSpec;

// For EXEC, it is the greatest use among the queued commands. REQUIRES: the request writes.
DiskUse disk_use_of(const AdmissionRequest& attempt);
// REQUIRES: the command writes, and needs no more memory.
DiskUse disk_use_of_command(const CommandSpec& spec);

}  // namespace cobnut
