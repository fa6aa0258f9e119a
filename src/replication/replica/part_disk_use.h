// Tells what a part of the master's stream does to the space that the AOF needs. Any thread.
#pragma once

#include "replication/replica/incoming_stream.h"
#include "server_state/disk_use.h"

namespace cobnut::replication {

DiskUse disk_use_of_part(const StreamPart& part);  // the greatest use among its commands

}  // namespace cobnut::replication
