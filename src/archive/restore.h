// `cobnut --restore`: builds the directory `log` from an archive.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>

#include "archive/bucket.h"
#include "base/result.h"

namespace cobnut::archive {

// What a restore has found. The first two are empty outside of a cluster.
struct Restored {
  std::string shard;  // its id
  std::string slots;  // such as "0-5460,6000"
  std::string history;
  int64_t time_ms = 0;  // Unix time
};

struct RestoreRequest {
  std::string dir;
  std::string until, history, shard;  // the flags of these names; empty: not given
  // It runs when the log is complete, and before a server can start with it.
  std::function<Status(const Restored&)> prepare = nullptr;
};

Result<Restored> restore(Bucket& bucket, const RestoreRequest& request, FILE* progress);

}  // namespace cobnut::archive
