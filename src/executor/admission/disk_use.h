// Tells which writes help to get space back on the disk of the AOF.
#pragma once

#include "server_state/disk_use.h"

namespace cobnut {

struct AdmissionRequest;

// For EXEC, it is the greatest use among the queued commands. REQUIRES: the request writes.
DiskUse disk_use_of(const AdmissionRequest& attempt);

}  // namespace cobnut
