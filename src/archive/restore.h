// restore() carries out `cobnut --restore`. It builds the directory `log` from an archive or a
// backup.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>
#include <vector>

#include "archive/bucket.h"
#include "archive/owner/standing.h"
#include "archive/reader/choice.h"
#include "archive/reader/piece_reader.h"
#include "base/result.h"

namespace cobnut::archive {

// Describes the point that was restored. `shard` and `slots` are empty outside of a cluster.
struct Restored {
  std::string shard;    // This is the shard's id.
  std::string slots;    // The shard owned these slots, written as in "0-5460,6000".
  std::string history;  // A backup has none.
  int64_t time_ms = 0;  // The log shows the data of this Unix time.
};

struct RestoreRequest {
  BucketPlace place;
  std::string dir;
  Wish wish;
  int64_t now_ms = 0;        // "10m ago" counts from this Unix time.
  bool is_exact = true;      // It fails if writes up to the wanted time may be missing.
  Role role = Role::kGuest;  // or kCopy or kSuccessor, by --as
  // The restore calls this when the log is complete, and before a server can start with it.
  std::function<Status(const Restored&)> prepare = nullptr;
};

// Prints its progress and its warnings to `progress`. After an error there is no directory `log`,
// unless only the last sync has failed.
Result<Restored> restore(const RestoreRequest& request, FILE* progress);

// Returns the values of --shard that together give all keys of the wanted point. Unless that needs
// several, there is just the request's own.
Result<std::vector<std::string>> shards_to_restore(const RestoreRequest& request);

// Its buckets outlast an outage, and tell `progress` while they wait.
OpenBucket patient_buckets(const BucketPlace& place, FILE* progress);

}  // namespace cobnut::archive
