#include "executor/admission/disk_use.h"

#include <algorithm>

#include "executor/admission/request_keys.h"

namespace cobnut {
namespace {

constexpr Bytes kFlushingCommands[] = {"flushall", "flushdb"};
// One short record can remove much.
constexpr Bytes kDeletingCommands[] = {
    "del",   "unlink",         "map.clear",       "ltrim",
    "xtrim", "zremrangebylex", "zremrangebyrank", "zremrangebyscore"};
// A record may be as long as what it removes. A stream's consumer must read before it deletes.
constexpr Bytes kPoppingCommands[] = {
    "lpop",       "rpop",       "lmpop",    "blpop",       "brpop",       "blmpop",
    "lrem",       "zpopmin",    "zpopmax",  "zmpop",       "bzpopmin",    "bzpopmax",
    "bzmpop",     "zrem",       "spop",     "srem",        "hdel",        "hgetdel",
    "getdel",     "delex",      "delifeq",  "xdel",        "xdelex",      "xack",
    "xackdel",    "xreadgroup", "json.del", "json.forget", "json.arrpop", "json.arrtrim",
    "json.clear", "ft.sugdel"};

}  // namespace

DiskUse disk_use_of_command(const CommandSpec& spec) {
  if (std::ranges::count(kFlushingCommands, spec.name) > 0) return DiskUse::kFlush;
  if (std::ranges::count(kDeletingCommands, spec.name) > 0) return DiskUse::kDelete;
  return std::ranges::count(kPoppingCommands, spec.name) > 0 ? DiskUse::kPop : DiskUse::kChange;
}

DiskUse disk_use_of(const AdmissionRequest& attempt) {
  if (attempt.flags() & kDenyOom) return DiskUse::kGrow;
  // A script's first write admits all others (I36). So it must not take the room of the deletions.
  DiskUse use = attempt.script == nullptr ? DiskUse::kNothing : DiskUse::kPop;
  for_each_command(attempt.request, [&](const CommandSpec& spec, const Args&) {
    if (spec.flags & kWrite) use = std::max(use, disk_use_of_command(spec));
    if (spec.flags & kMayReplicate) use = std::max(use, DiskUse::kPop);
  });
  return use == DiskUse::kNothing ? DiskUse::kChange : use;
}

}  // namespace cobnut
