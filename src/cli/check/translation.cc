#include "cli/check/translation.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "config/config_loader.h"
#include "config/redis_conf.h"

namespace cobnut::cli::check {
namespace {

// These belong to the source's process, machine or role. A trial without replicas would refuse
// writes with min-replicas-to-write.
constexpr Bytes kForSwitch[] = {"port",
                                "bind",
                                "bind-source-addr",
                                "protected-mode",
                                "unixsocket*",
                                "tls-*",
                                "dir",
                                "dbfilename",
                                "aclfile",
                                "pidfile",
                                "logfile",
                                "syslog-*",
                                "daemonize",
                                "supervised",
                                "*cpulist",
                                "replicaof",
                                "masteruser",
                                "min-replicas-to-write",
                                "replica-announce-*",
                                "availability-zone",
                                "import-mode",
                                "cluster-port",
                                "cluster-config-file",
                                "cluster-announce-*"};

// These defaults of Redis or Valkey differ from Cobnut's, and nobody has chosen them.
constexpr std::pair<Bytes, Bytes> kForeignDefaults[] = {{"activedefrag", "no"},
                                                        {"active-defrag-ignore-bytes", "104857600"},
                                                        {"active-defrag-cycle-us", "500"},
                                                        {"syslog-ident", "valkey"},
                                                        {"lazyfree-lazy-*", "yes"},
                                                        {"replica-lazy-flush", "yes"}};

bool is_for_switch(const Option& option) {
  return std::ranges::any_of(kForSwitch, [&](Bytes glob) { return glob_match(glob, option.name); });
}

bool is_foreign_default(const Option& option, Bytes value) {
  return std::ranges::any_of(kForeignDefaults, [&](const auto& row) {
    return glob_match(row.first, option.name) && row.second == value;
  });
}

// A file without a `save` line would get Redis's save points.
bool needs_line(const Options& options, const Option& option) {
  const bool is_always_written = option.name == "save" || option.name == "redis-version";
  return option.missing.empty() && (is_always_written || !option_is_default(options, option));
}

// Only the limits of output buffers have several lines. Any other line break is foreign text.
std::vector<std::string> lines_of(const Options& options, const Option& option) {
  const std::string text = redis_conf_line(options, option);
  return option.is_limit() ? split_parts(text, '\n') : std::vector{text};
}

}  // namespace

void Translation::take(const std::string& name, const std::string& value) {
  const Option* const option = find_option(name);
  if (option == nullptr && find_directive(name) == nullptr) unknown_.insert(name);
  if (option == nullptr || option->secret || is_foreign_default(*option, value)) return;
  Options changed = options_;
  const std::optional<ValueError> wrong = set_option_text(changed, *option, value);
  const std::string why = wrong ? wrong->friendly : std::string(option_refused(changed, *option));
  if (why.empty()) {
    options_ = std::move(changed);
    taken_.insert(option);
  } else {
    const std::string text = "Cobnut refuses the value of " + std::string(option->name) + ": ";
    section_.add(option->missing.empty() ? Kind::kObstacle : Kind::kNote, text + why + ".");
  }
}

void Translation::report() const {
  std::vector<std::string> without_effect;
  for (const Option& option : option_table()) {
    if (!option.missing.empty() && !option_is_default(options_, option))
      without_effect.emplace_back(option.name);
  }
  if (!without_effect.empty())
    section_.note("These options have no effect in Cobnut: " + listed(without_effect) + ".");
  if (!unknown_.empty()) {
    section_.note(
        "Cobnut does not know these options: " + listed({unknown_.begin(), unknown_.end()}) + ".");
  }
  report_differences();
}

void Translation::report_differences() const {
  if (options_.maxmemory > 0) {
    const bool evicts = !option_is_default(options_, *find_option("maxmemory-policy"));
    section_.note(std::string("maxmemory counts the data, but not connections or the program.") +
                  (evicts ? " Eviction chooses other keys." : ""));
  }
  if (options_.appendonly)
    section_.note("The AOF has its own format. The first start imports that of Redis.");
  if (options_.cluster_enabled)
    section_.note("Slots migrate to and from Redis key by key. The file starts an empty node.");
  if (options_.tls_port != 0)
    section_.note("The file has TLS only as comments, so it asks no client for a certificate.");
}

std::vector<std::string> Translation::differing_from(const Translation& other) const {
  std::vector<std::string> names;
  for (const Option& option : option_table()) {
    if (is_for_switch(option) || !taken_.contains(&option) || !other.taken_.contains(&option))
      continue;
    if (option_text(options_, option) != option_text(other.options_, option))
      names.emplace_back(option.name);
  }
  return names;
}

std::vector<std::string> Translation::lines(int64_t trial_port) const {
  std::vector<std::string> lines = {
      "# For a trial: a port on loopback, and files that Redis does not use.",
      "port " + to_text(trial_port), "dbfilename cobnut-trial.rdb"};
  if (options_.cluster_enabled) lines.emplace_back("cluster-config-file cobnut-trial-nodes.conf");
  lines.insert(lines.end(), {"", "# For the switch: delete the lines above, and choose from these.",
                             "# Add your rename-command lines, which no server shows."});
  add_lines(lines, /*are_for_switch=*/true);
  lines.emplace_back();
  add_lines(lines, /*are_for_switch=*/false);
  return lines;
}

void Translation::add_lines(std::vector<std::string>& lines, bool are_for_switch) const {
  for (const Option& option : option_table()) {
    if (!taken_.contains(&option) || is_for_switch(option) != are_for_switch) continue;
    if (!needs_line(options_, option)) continue;
    for (const std::string& line : lines_of(options_, option))
      lines.push_back((are_for_switch ? "# " : "") + line);
  }
}

}  // namespace cobnut::cli::check
