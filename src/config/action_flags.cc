#include "config/action_flags.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut {
namespace {

struct FlagTaker {
  std::string value_of(const std::string& name);  // It is empty if the flag is not there.
  bool has(const std::string& name);
  std::optional<int64_t> number_of(const std::string& name, int64_t least);
  // Refuses the flags that were taken since the last call, unless their condition holds.
  void require(bool condition, const std::string& flag);
  void refuse(const std::string& name, const std::string& why);

  std::vector<Flag>& flags;
  std::vector<std::string>& problems;
  std::vector<std::string> taken = {};
};

std::string FlagTaker::value_of(const std::string& name) {
  std::string value;
  const size_t count = std::erase_if(flags, [&](const Flag& flag) {
    if (flag.name == name) value = join(flag.values, " ");
    return flag.name == name;
  });
  if (count > 0 && (value.empty() || value.starts_with("--"))) refuse(name, "needs a value");
  if (count > 0) taken.push_back("--" + name);
  return value;
}

bool FlagTaker::has(const std::string& name) {
  const size_t count = std::erase_if(flags, [&](const Flag& flag) {
    if (flag.name == name && !flag.values.empty()) refuse(name, "takes no value");
    return flag.name == name;
  });
  if (count > 0) taken.push_back("--" + name);
  return count > 0;
}

std::optional<int64_t> FlagTaker::number_of(const std::string& name, int64_t least) {
  constexpr int64_t kNumberMax = 1'000'000'000;
  const std::string text = value_of(name);
  const int64_t number = parse_int(text).value_or(-1);
  if (number >= least && number <= kNumberMax) return number;
  if (!text.empty()) refuse(name, formatted("needs a number from {} to 1000000000", least));
  return std::nullopt;
}

void FlagTaker::require(bool condition, const std::string& flag) {
  if (!condition && !taken.empty())
    problems.push_back(join(taken, ", ") + (taken.size() == 1 ? " needs " : " need ") + flag);
  taken.clear();
}

void FlagTaker::refuse(const std::string& name, const std::string& why) {
  problems.push_back("--" + name + ": " + why);
}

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
  taken.is_inexact = taker.has("inexact");
  if (taker.has("exact") && taken.is_inexact) taker.refuse("exact", "contradicts --inexact");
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

std::string take_tls_host_name(FlagTaker taker, Bytes url) {
  std::string name = taker.value_of("tls-host-name");
  taker.require(url.starts_with("rediss://"), "a URL with rediss://");
  return name;
}

using CheckOutput = CheckFlags::Output;

constexpr Bytes kTlsOptions[] = {
    "tls-ca-cert-file",  "tls-ca-cert-dir",      "tls-cert-file",       "tls-key-file",
    "tls-key-file-pass", "tls-client-cert-file", "tls-client-key-file", "tls-client-key-file-pass"};

CheckOutput take_output(FlagTaker& taker) {
  constexpr std::pair<const char*, CheckOutput> kOutputs[] = {
      {"json", CheckOutput::kJson},
      {"print-config", CheckOutput::kConfig},
      {"print-indexes", CheckOutput::kIndexes}};
  CheckOutput chosen = CheckOutput::kText;
  for (const auto& [name, output] : kOutputs) {
    if (taker.has(name) && std::exchange(chosen, output) != CheckOutput::kText)
      taker.refuse(name, "use only one of --json, --print-config and --print-indexes");
  }
  return chosen;
}

void refuse_other_options(FlagTaker& taker, bool has_tls) {
  std::erase_if(taker.flags, [&](const Flag& flag) {
    const bool is_tls = std::ranges::count(kTlsOptions, flag.name) > 0;
    if (is_tls && has_tls) return false;
    taker.refuse(printable(flag.name),
                 is_tls ? "needs a URL with rediss://" : "is no flag of --check-redis");
    return true;
  });
}

}  // namespace

void take_archive_flags(std::vector<Flag>& flags, CommandLine& line, ConfigLoader& loader) {
  using enum CommandLine::Action;
  const std::pair<std::string, CommandLine::Action> actions[] = {
      {"list-archive", kListArchive}, {"verify-archive", kVerifyArchive}, {"restore", kRestore}};
  FlagTaker taker{flags, loader.problems};
  line.restore = take_restore_flags(taker, std::ranges::count(flags, "restore", &Flag::name) > 0);
  line.tls_host_name = take_tls_host_name(taker, line.restore.into);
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

void take_check_flags(std::vector<Flag>& flags, CommandLine& line,
                      std::vector<std::string>& problems) {
  FlagTaker taker{flags, problems};
  const auto given = std::ranges::find(flags, "check-redis", &Flag::name);
  if (given->values.size() > 1 || std::ranges::count(flags, "check-redis", &Flag::name) > 1)
    taker.refuse("check-redis", "takes one URL or dump file");
  CheckFlags& taken = line.check;
  taken.source = taker.value_of("check-redis");
  taken.output = take_output(taker);
  taken.is_full_scan = taker.has("full-scan");
  taker.taken.clear();  // The other flags need a server.
  const std::optional<int64_t> sample = taker.number_of("sample", 1);
  if (sample && taken.is_full_scan) taker.refuse("sample", "cannot be used with --full-scan");
  const bool reads_keys = taken.output == CheckOutput::kText || taken.output == CheckOutput::kJson;
  if (!reads_keys && (sample || taken.is_full_scan))
    taker.refuse(sample ? "sample" : "full-scan",
                 "--print-config and --print-indexes read no keys");
  taken.sample = sample.value_or(taken.sample);
  taken.master_name = taker.value_of("master-name");
  taken.rate = taker.number_of("rate", 1).value_or(taken.rate);
  if (taken.output == CheckOutput::kConfig) taker.taken.emplace_back("--print-config");
  taker.require(!taken.is_file(), "a URL, and not a dump file");
  line.tls_host_name = take_tls_host_name(taker, taken.source);
  refuse_other_options(taker, taken.source.starts_with("rediss://"));
}

}  // namespace cobnut
