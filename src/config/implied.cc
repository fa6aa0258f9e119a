#include "config/implied.h"

#include <algorithm>
#include <optional>

#include "base/format.h"
#include "base/machine_memory.h"
#include "config/durations.h"
#include "config/failover_options.h"

namespace cobnut {
namespace {

struct ImpliedRule {
  Bytes option;
  bool (*applies)(const Options&);
  Bytes value;
  Bytes reason;
  std::string (*computed_value)(const Options&) = nullptr;  // If set, it replaces `value`.
};

bool rules_group(const Options& options) { return options.has_failover_group(); }

bool rules_member_with_keys(const Options& options) {
  return options.has_failover_group() && !options.failover_vote_only;
}

// The three lines of a group are no file of Redis, and need no snapshots beside the AOF.
bool rules_file_of_redis(const Options& options) {
  return options.found.has_redis_conf && !options.has_failover_group();
}

bool rules_only_copy(const Options& options) {
  return options.maxmemory_policy == "noeviction" && !options.appendonly &&
         parse_duration_ms(options.warm_restart).value_or(0) == 0 && !options.failover_vote_only &&
         options.found.may_save_unasked() && !options.dbfilename.empty();
}

bool rules_container(const Options&) {
  static const bool has_limit = cgroup_memory_limit("") <= available_memory();
  return has_limit;
}

template <auto kField>
bool rules_found_member(const Options& options) {
  static const FoundMember nothing;
  return options.found.member && (*options.found.member).*kField != nothing.*kField;
}

// A rule whose value the start of a member has found.
template <auto kField>
constexpr ImpliedRule rule_of_member(Bytes option, Bytes reason) {
  return {option, rules_found_member<kField>, "", reason,
          [](const Options& o) { return formatted("{}", (*o.found.member).*kField); }};
}

constexpr Bytes kBecauseOfEntry = "the server's own entry of failover-peers has it";
constexpr Bytes kBecauseOfTlsList = "failover-peers lists the tls-port";
constexpr Bytes kRedisSavePoints = "3600 1 300 100 60 10000";
constexpr Bytes kBecauseOfGroup = "failover-peers is set";

// The first rule of an option that applies counts. The rules of an option stand together, and below
// those of the options that their conditions read.
constexpr ImpliedRule kImpliedRules[] = {
    {"appendonly", rules_member_with_keys, "yes", kBecauseOfGroup},
    {"appendonly", [](const Options& o) { return o.found.has_live_aof; }, "yes",
     "the last run has ended with the AOF on"},
    {"keep-settings", rules_group, "yes", kBecauseOfGroup},
    {"keep-settings", [](const Options& o) { return o.appendonly; }, "yes", "the AOF is on"},
    {"keep-settings", [](const Options& o) { return o.found.has_kept_settings; }, "yes",
     "settings.kept has changes"},
    {"save", rules_file_of_redis, kRedisSavePoints,
     "Redis has these save points if its file has no save line"},
    {"save", rules_only_copy, kRedisSavePoints, "no key is evicted, and the AOF is off"},
    {"replica-refuses-empty-master",
     [](const Options& o) { return o.maxmemory_policy != "noeviction"; }, "no",
     "keys may be evicted"},
    {"maxmemory", rules_group, "75%", kBecauseOfGroup},
    {"maxmemory", rules_container, "75%", "the container or cgroup has a memory limit"},
    {"maxmemory-clients", [](const Options& o) { return o.maxmemory != 0; }, "10%",
     "there is a maxmemory"},
    {"client-output-buffer-limit", rules_group, "normal 256mb 0 0", kBecauseOfGroup},
    {"cluster-require-secret", [](const Options& o) { return !o.cluster_secret_file.empty(); },
     "yes", "cluster-secret-file is set"},
    {"backup-count", [](const Options& o) { return o.cluster_enabled && !o.cluster_seeds.empty(); },
     "1", "cluster-seeds is set"},
    {"cluster-node-timeout", rules_group, "3000", kBecauseOfGroup},
    rule_of_member<&FoundMember::bind>("bind", "a member listens at its entry and on loopback"),
    rule_of_member<&FoundMember::port>("port", kBecauseOfEntry),
    rule_of_member<&FoundMember::bus_port>("cluster-port", kBecauseOfEntry),
    rule_of_member<&FoundMember::master_port>("master-port", kBecauseOfGroup),
    {"tls-cluster", lists_tls_port, "yes", kBecauseOfTlsList},
    {"tls-replication", lists_tls_port, "yes", kBecauseOfTlsList},
};

// Each option that has a rule and is not written, in the order of the rules.
std::vector<const Option*> options_left_to_rules(const Options& options) {
  std::vector<const Option*> left;
  for (const ImpliedRule& rule : kImpliedRules) {
    const Option* const option = find_option(rule.option);
    if (!options.is_written(rule.option) && !std::ranges::contains(left, option))
      left.push_back(option);
  }
  return left;
}

std::optional<ImpliedOption> implied_by_rule(const Options& options, const Option& option) {
  for (const ImpliedRule& rule : kImpliedRules) {
    if (rule.option != option.name || !rule.applies(options)) continue;
    return ImpliedOption{
        &option,
        rule.computed_value != nullptr ? rule.computed_value(options) : std::string(rule.value),
        rule.reason};
  }
  return std::nullopt;
}

std::string text_if_unwritten(const Options& options, const Option& option) {
  static const Options defaults;
  const std::optional<ImpliedOption> implied = implied_by_rule(options, option);
  return implied ? implied->value : option_text(defaults, option);
}

// A value that the option cannot have, such as a port above 65535, is not implied.
void set_unwritten(Options& options, const Option& option, Bytes text) {
  if (!set_option_text(options, option, text)) options.written.erase(option.name);
}

}  // namespace

bool may_be_implied(const Option& option) {
  return std::ranges::contains(kImpliedRules, option.name, &ImpliedRule::option);
}

void imply_options(Options& options) {
  for (const Option* option : options_left_to_rules(options))
    set_unwritten(options, *option, text_if_unwritten(options, *option));
}

void follow_implied(const Options& before, Options& after) {
  for (const Option* option : options_left_to_rules(after)) {
    const std::string text = text_if_unwritten(after, *option);
    // An operator empties cluster-seeds to place slots by hand, and not to give up the backups.
    const bool stays = option->name == "backup-count" && text == "0";
    const bool has_changed = !stays && text != text_if_unwritten(before, *option);
    if (option->is_settable() && (has_changed || before.is_written(option->name)))
      set_unwritten(after, *option, text);
  }
}

void imply_as_running(Options& file, const Options& running) {
  for (const Option* option : options_left_to_rules(file)) {
    if (!running.is_written(option->name)) {
      set_unwritten(file, *option, option_file_text(running, *option));
    } else if (option_is_default(running, *option)) {
      set_unwritten(file, *option, text_if_unwritten(running, *option));
    }
  }
}

std::vector<ImpliedOption> implied_options(const Options& options) {
  std::vector<ImpliedOption> all;
  for (const Option* option : options_left_to_rules(options)) {
    std::optional<ImpliedOption> implied = implied_by_rule(options, *option);
    if (implied && !option_is_default(options, *option)) all.push_back(std::move(*implied));
  }
  return all;
}

std::string ImpliedOption::line() const { return std::string(option->name) + " " + value; }

}  // namespace cobnut
