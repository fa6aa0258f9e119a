// Fetches a base and the stream after it, one piece at a time, and builds the log from them.
#pragma once

#include <cstdint>
#include <cstdio>

#include "archive/bucket.h"
#include "archive/reader/choice.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

// Returns the time that the log shows. The archive may end before the chosen time.
Result<int64_t> download(Bucket& bucket, const Choice& choice, const Base& base,
                         const aof::LogDirectory& directory, FILE* progress);

}  // namespace cobnut::archive
