#include "config/check_flags.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace cobnut {
namespace {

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

CheckFlags take_check_flags(std::vector<Flag>& flags, std::vector<std::string>& problems) {
  FlagTaker taker{flags, problems};
  const auto given = std::ranges::find(flags, "check-redis", &Flag::name);
  if (given->values.size() > 1 || std::ranges::count(flags, "check-redis", &Flag::name) > 1)
    taker.refuse("check-redis", "takes one URL or dump file");
  CheckFlags taken;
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
  refuse_other_options(taker, taken.source.starts_with("rediss://"));
  return taken;
}

}  // namespace cobnut
