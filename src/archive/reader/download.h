// download() fetches a base and the stream after it, one piece at a time, and builds a log from
// them.
#pragma once

#include <cstdint>
#include <cstdio>

#include "archive/bucket.h"
#include "archive/reader/choice.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

// Returns the Unix time whose data the log holds. That is earlier than the chosen time if the
// history ends before it.
Result<int64_t> download(Bucket& bucket, const Choice& choice, const Base& base,
                         const aof::LogDirectory& directory, FILE* progress);

}  // namespace cobnut::archive
