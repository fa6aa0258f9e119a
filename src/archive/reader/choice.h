// These functions decide from which shard, history and base a point in time is restored. They look
// only at catalogs, and read no object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "archive/catalog.h"

namespace cobnut::archive {

// This time stands for the newest point, which a restore without --until wants.
constexpr int64_t kNewestMs = INT64_MAX;

// Returns the history whose server was the master at that time. If several fit, the error lists
// them. If none does, it names the nearest points.
Result<const ListedHistory*> history_at(const Catalog& catalog, int64_t time_ms);

struct ShardSlots {
  std::string id = {}, slots = {}, server = {};
  bool is_migrating = false;  // Its slots have changed within a minute of that time.
};
// Returns the shards in the order of their first slots at that time, by which --shard numbers them.
// Shards without slots come last. A shard whose slots have passed to later ones has none.
std::vector<ShardSlots> shards_at(const Catalogs& catalogs, int64_t time_ms);

// Fails if some slot has never belonged to any of these shards, since a shard may then be missing.
Status check_all_slots(const Catalogs& catalogs);

// Each shard goes by its own clock, and its archive ends at its own point. So a key that was moving
// at that time may have left one shard, and not have reached the other. This fails if that can be:
// if keys were leaving some shard, or if slots have left one and are in no other.
Status check_no_moving_keys(const Catalogs& catalogs, int64_t time_ms);

// Says what a restore fetches. The pointers point into the catalogs.
struct Choice {
  std::string shard;
  const ListedHistory* history = nullptr;
  const BaseId* base = nullptr;  // It is nullptr if the history has no base that is old enough.
  int64_t time_ms = kNewestMs;
  // If this is set, the restore stops before the flush at this offset, and not by `time_ms`.
  std::optional<aof::LogOffset> before;
  int64_t end_ms = 0;  // The history can restore the times up to this one.
};

// Returns the ids of the shards that have slots at the time of `until`. Outside of a cluster that
// is the empty id.
Result<std::vector<std::string>> all_shards(const Catalogs& catalogs, const std::string& until,
                                            int64_t now_ms);

// These are the values of --until, --history and --shard. Each is empty if it was not given.
struct Wish {
  std::string until, history, shard;
};
Result<Choice> choose(const Catalogs& catalogs, const Wish& wish, int64_t now_ms);

}  // namespace cobnut::archive
