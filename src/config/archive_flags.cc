#include "config/archive_flags.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace cobnut {
namespace {

RestoreFlags take_restore_flags(FlagTaker taker, bool restores) {
  if (std::ranges::count(taker.flags, "match", &Flag::name) > 1 ||
      std::ranges::any_of(taker.flags, [](const Flag& flag) {
        return flag.name == "match" && flag.values.size() > 1;
      }))
    taker.refuse("match", "takes one pattern, which needs quotes in a shell");
  RestoreFlags taken;
  taken.until = taker.value_of("until");
  taken.history = taker.value_of("history");
  taken.shard = taker.value_of("shard");
  taken.is_exact = taker.has("exact");
  taken.as = taker.value_of("as");
  taken.into = taker.value_of("into");
  taker.require(restores, "--restore");
  if (!taken.as.empty() && taken.as != "copy" && taken.as != "successor")
    taker.refuse("as", "must be copy or successor");
  if (!taken.as.empty() && !taken.into.empty())
    taker.refuse("as", "is for a restore into --dir, and not for --into");
  if (!taken.into.empty() && std::ranges::count(taker.flags, "dir", &Flag::name) > 0)
    taker.refuse("dir", "has no effect with --into, whose files go into TMPDIR");
  taken.match = taker.value_of("match");
  taken.db = taker.number_of("db", 0);
  taken.rate = taker.number_of("rate", 1).value_or(taken.rate);
  taken.replaces = taker.has("replace");
  taken.keeps_expired = taker.has("keep-expired");
  taken.is_dry = taker.has("dry-run");
  taker.require(!taken.into.empty(), "--into");
  return taken;
}

}  // namespace

void take_archive_flags(std::vector<Flag>& flags, CommandLine& line, ConfigLoader& loader) {
  using enum CommandLine::Action;
  const std::pair<std::string, CommandLine::Action> actions[] = {
      {"list-archive", kListArchive}, {"verify-archive", kVerifyArchive}, {"restore", kRestore}};
  FlagTaker taker{flags, loader.problems};
  line.restore = take_restore_flags(taker, std::ranges::count(flags, "restore", &Flag::name) > 0);
  for (const auto& [name, action] : actions) {
    const auto given = std::ranges::find(flags, name, &Flag::name);
    if (given != flags.end() && given->values.size() > 1)
      taker.refuse(name, "takes one URL; a configuration file comes first");
    const std::string url = taker.value_of(name);
    if (url.empty()) continue;
    if (std::exchange(line.action, action) != kRun) {
      loader.problems.emplace_back(
          "use only one of --list-archive, --verify-archive, --restore and --check-config");
    }
    flags.push_back({"archive-url", {url.find("://") == Bytes::npos ? loader.path(url) : url}});
    flags.push_back({"appendonly", {"yes"}});
  }
}

}  // namespace cobnut
