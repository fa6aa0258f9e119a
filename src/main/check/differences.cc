#include "main/check/differences.h"

#include <algorithm>

#include "base/text.h"
#include "config/option_table.h"

namespace cobnut::check {
namespace {

struct Difference {
  Bytes commands;  // globs, with blanks between them
  Bytes text;
};

// The most consequential ones come first, because the screen has room for only a few.
constexpr Difference kDifferences[] = {
    {"eval* fcall*", "Scripts have memory limits, and redis.set_repl has no effect."},
    {"xread xreadgroup",
     "If several streams get entries at once, a blocked XREAD returns only the first."},
    {"json.*",
     "JSON paths follow RFC 9535, and their patterns have RE2's syntax. With unusual paths, a "
     "replica of Redis can end up with a different document."},
    {"ft.search ft.aggregate ft.hybrid",
     "A search fails at its TIMEOUT instead of returning a part, and some queries find more."},
    {"copy bitop [szg]*store",
     "COPY, BITOP and ...STORE send their whole result to the AOF and replicas."},
    {"sort sort_ro", "SORT ... ALPHA compares bytes, and ignores the locale."},
    {"migrate", "MIGRATE is refused inside MULTI and scripts."},
    {"script|debug", "There is no Lua debugger."},
    {"debug", "Many subcommands of DEBUG are missing. DEBUG HELP lists the others."},
    {"scan",
     "SCAN is limited by time, so continue until the cursor is 0, even after an empty page."},
    {"keys smembers sinter sunion sdiff", "KEYS and set commands return results in another order."},
    {"flushdb flushall", "FLUSHDB and FLUSHALL free memory in the background, even with SYNC."},
    {"rename renamenx move", "RENAME and MOVE copy a string, so they can fail with OOM."},
    {"xinfo|stream", "XINFO STREAM shows the fields of Redis 8.8 only for extended streams."},
    {"exists ttl", "EXISTS and TTL add nothing to keyspace_hits or keyspace_misses."},
    {"monitor", "MONITOR shows each client's commands in order, but has no total order."},
    {"latency|histogram", "Latency percentiles are approximate."},
};

bool is_met(const Difference& difference, const Statistics& statistics) {
  return std::ranges::any_of(split_words(difference.commands), [&](const std::string& glob) {
    return std::ranges::any_of(statistics.commands,
                               [&](const auto& used) { return glob_match(glob, used.first); });
  });
}

}  // namespace

std::vector<std::string> differences_met(const Statistics& statistics) {
  std::vector<std::string> texts;
  for (const Difference& difference : kDifferences) {
    if (is_met(difference, statistics)) texts.emplace_back(difference.text);
  }
  return texts;
}

}  // namespace cobnut::check
