// Gives a start on a full disk the space back that an unfinished compaction has taken. Copies at
// the end of the log change nothing. Without them, the log is as a crash would have left it a
// little earlier. Version 0.6.0 lets such copies take the last byte of a disk.
#pragma once

#include "persist/aof/files/log_files.h"

namespace cobnut::aof {

// Removes all frames after the last change or the end of the last compaction. It leaves a damaged
// log as it is. After an error or a crash, the log is valid, and some of the copies remain.
// It keeps copies that are small beside the free space above `reserve` bytes.
// REQUIRES: the log is not loaded yet.
void cut_unfinished_copies(const LogDirectory& directory, uint64_t reserve);

}  // namespace cobnut::aof
