// Decides from which shard, history and base a point in time is restored. It reads no object.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "archive/catalog.h"

namespace cobnut::archive {

constexpr int64_t kNewestMs = INT64_MAX;

// The history of the master at that time. An error lists the choices, or names the nearest points.
Result<const ListedHistory*> history_at(const Catalog& catalog, int64_t time_ms);

struct ShardSlots {
  std::string id, slots;
};
// The shards in the order of their first slots at that time. Those without slots come last.
std::vector<ShardSlots> shards_at(const std::map<std::string, Catalog>& catalogs, int64_t time_ms);

// An error: some slot has never belonged to any of these shards, so one may be missing.
Status check_all_slots(const std::map<std::string, Catalog>& catalogs);

struct Choice {
  std::string shard;
  const ListedHistory* history = nullptr;
  const BaseId* base = nullptr;  // nullptr: the history has none that is old enough
  int64_t time_ms = kNewestMs;
  std::optional<aof::LogOffset> before;  // the flush, which then decides instead of the time
};

struct Wish {
  std::string until, history, shard;  // the flags of these names; empty: not given
};
Result<Choice> choose(const std::map<std::string, Catalog>& catalogs, const Wish& wish,
                      int64_t now_ms);

}  // namespace cobnut::archive
