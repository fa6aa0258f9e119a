// restore() carries out `cobnut --restore`. It builds the directory `log` from an archive.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>

#include "archive/bucket.h"
#include "base/result.h"

namespace cobnut::archive {

// Describes the point that was restored. `shard` and `slots` are empty outside of a cluster.
struct Restored {
  std::string shard;  // This is the shard's id.
  std::string slots;  // The shard owned these slots, written as in "0-5460,6000".
  std::string history;
  int64_t time_ms = 0;  // The log shows the data of this Unix time.
};

struct RestoreRequest {
  std::string dir;
  // These are the values of --until, --history and --shard. Each is empty if it was not given.
  std::string until, history, shard;
  // The restore calls this when the log is complete, and before a server can start with it.
  std::function<Status(const Restored&)> prepare = nullptr;
};

// Prints its progress and its warnings to `progress`. After an error there is no directory `log`,
// unless only the last sync has failed.
Result<Restored> restore(Bucket& bucket, const RestoreRequest& request, FILE* progress);

}  // namespace cobnut::archive
