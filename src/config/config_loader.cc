#include "config/config_loader.h"

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "config/archive_checks.h"
#include "config/durations.h"
#include "config/failover_options.h"
#include "config/implied.h"
#include "config/map_fields.h"
#include "config/option_checks.h"
#include "config/redis_conf.h"
#include "config/seeds.h"
#include "config/tier_checks.h"
#include "config/tls_options.h"
#include "config/toml.h"

namespace cobnut {
namespace {

constexpr size_t kProblemsShown = 100;    // a file that is no configuration has one in each line
constexpr size_t kProblemShownMax = 600;  // bytes
constexpr size_t kMapNameShownMax = 100;  // bytes

constexpr Directive kDirectives[] = {
    {.name = "list-max-ziplist-entries",
     .why = "Redis ignores it, too: write list-max-listpack-size",
     .refused = false},
    {.name = "list-max-ziplist-value",
     .why = "Redis ignores it, too: write list-max-listpack-size",
     .refused = false},
    {.name = "lua-replicate-commands", .why = "Redis ignores it, too", .refused = false},
    {.name = "loadmodule", .why = "no module can be loaded"},
    {.name = "sentinel", .why = "there is no Sentinel mode"},
    {.name = "gopher-enabled", .why = "there is no Gopher", .refused = false},
    {.name = "test-memory",
     .why = "there is no memory test",
     .instead = "memtest86+ and memtester are made for it"},
    {.name = "check-system", .why = "there is no check of the system"},
};

// What to write so that an option is not refused.
std::string default_instead(const Option& option, Setting::Syntax syntax) {
  const std::string text = option_text(Options{}, option);
  if (text.empty() && option.name != "save")
    return syntax == Setting::Syntax::kFlag ? "leave it out" : "delete the line";
  if (syntax == Setting::Syntax::kToml)
    return "write " + std::string(option.name) + " = " + toml_value(Options{}, option);
  return (syntax == Setting::Syntax::kFlag ? "write --" : "write ") +
         redis_conf_line(Options{}, option);
}

// Texts that look as if somebody else should have changed them before.
std::string trap_in(Bytes text) {
  if (text.find("${") != Bytes::npos || text.find("$(") != Bytes::npos)
    return "${NAME} is not expanded here: it is taken literally";
  for (const Bytes quote : kTypographicQuotes) {
    if (text.starts_with(quote) || text.ends_with(quote))
      return "typographic quotes are part of the value: type \" or ' instead";
  }
  return {};
}

void check_bus(ConfigLoader& loader) {
  const Options& options = loader.options;
  const std::string node =
      options.cluster_enabled ? "a node of a cluster" : "a member of a failover group";
  if (options.cluster_enabled && !options.replicaof.empty())
    loader.refuse("replicaof", "a node of a cluster gets its master by CLUSTER REPLICATE");
  const Bytes port = options.tls_cluster ? "tls-port" : "port";
  const bool knows_ports =
      !loader.doubts.has_option({"port", "tls-port", "tls-cluster", "cluster-port"});
  if (knows_ports && options.port_for_nodes() == 0) {
    loader.refuse(port, options.tls_port == 0 ? node + " needs a TCP port"
                                              : node + " needs a plain port, or tls-cluster yes");
  }
  if (knows_ports && options.cluster_port == 0 &&
      options.port_for_nodes() + kBusPortOffset > UINT16_MAX)
    loader.refuse(port, "the cluster bus needs this port + 10000: lower it, or set cluster-port");
  if (options.cluster_config_file.empty())
    loader.refuse("cluster-config-file", node + " needs this file");
}

}  // namespace

std::string Setting::message(Bytes wrong) const { return where() + ": " + std::string(wrong); }

Setting map_setting(Setting::Syntax syntax, std::string place, Bytes name) {
  const std::string directive = syntax == Setting::Syntax::kFlag ? "--map" : "map";
  return {syntax, std::move(place), directive + " '" + printable(name, kMapNameShownMax) + "'"};
}

void ConfigLoader::set(const Option& option, Bytes text, Setting written) {
  std::vector<Source>& sources = sources_[&option];
  // Save points add up, from line to line and to the flags; an empty one drops them.
  std::string all(text);
  const bool adds = option.name == "save" && !text.empty();
  if (adds && !sources.empty()) all = join(std::vector{option_text(options, option), all}, " ");
  if (const auto wrong = set_option_text(options, option, all)) {
    problems.push_back(written.message(wrong->friendly));
    doubts.add_option(option.name);
    return;
  }
  const std::string trap = trap_in(text);
  if (!trap.empty()) notes.push_back(written.message(trap));
  if (!std::ranges::contains(order_, &option)) order_.push_back(&option);
  places[name_of(option)] = written.place;
  // Each line that says something else than the default is told, not only the last.
  if (option_is_default(options, option))
    sources.clear();
  else
    sources.push_back({std::move(written), problems.size()});
}

bool ConfigLoader::define_map(Bytes name, const Setting& written) {
  places[{SettingKind::kMap, std::string(name)}] = written.place;
  if (find_map(options, name) != nullptr) return true;
  Status allowed = check_map_name(name);
  if (allowed.ok() && options.maps.size() == kMapsMax)
    allowed = Error{formatted("a server has at most {} maps", kMapsMax)};
  if (!allowed.ok()) {
    problems.push_back(written.message(allowed.error()));
    return false;
  }
  if (const std::string trap = trap_in(name); !trap.empty()) notes.push_back(written.message(trap));
  options.maps.push_back({.name = std::string(name)});
  map_steps_.push_back({options.maps.back(), written});
  return true;
}

bool ConfigLoader::set_in_map(Bytes name, Bytes field, Bytes text, const Setting& written) {
  MapDefinition& map = *std::ranges::find(options.maps, name, &MapDefinition::name);
  if (const Status set = set_map_field(map, field, text); !set.ok()) {
    problems.push_back(written.message(set.error()));
    doubts.add_map(name);
    return false;
  }
  if (const std::string trap = trap_in(text); !trap.empty()) notes.push_back(written.message(trap));
  if (std::string warning = map_field_warning(name, field, text); !warning.empty())
    notes.push_back(std::move(warning));
  map_steps_.push_back({map, written});
  return true;
}

void ConfigLoader::rename(Bytes from, Bytes to, const Setting& written) {
  renames.push_back(std::string(from).append(" ").append(to));
  if (!rename_command) return;
  const Status renamed = rename_command(from, to);
  if (!renamed.ok()) problems.push_back(written.message(renamed.error()));
}

void ConfigLoader::fail_file(std::string problem) {
  problems.push_back(std::move(problem));
  doubts.add_all();
}

void ConfigLoader::refuse(Bytes name, Bytes why) {
  if (doubts.has_option({name})) return;
  const Option* option = find_option(name);
  const std::vector<Source>& sources = sources_[option];
  const Setting unknown{Setting::Syntax::kFlag, "", std::string(name)};
  problems.push_back((sources.empty() ? unknown : sources.back().written).message(why));
}

Options ConfigLoader::options_with_defaults() const {
  Options all = options;
  all.found.has_redis_conf |= syntax == Setting::Syntax::kRedisConf;
  imply_options(all);
  return all;
}

void ConfigLoader::finish() {
  std::vector<std::pair<size_t, std::string>> refusals;
  for (const Option* option : order_) {
    const Bytes refused = option_refused(options, *option);
    if (refused.empty()) continue;
    for (const Source& source : sources_[option]) {
      refusals.emplace_back(
          source.order, source.written.message(std::string(refused) + "; " +
                                               default_instead(*option, source.written.syntax)));
    }
  }
  std::ranges::stable_sort(refusals, {}, &std::pair<size_t, std::string>::first);
  for (size_t i = 0; i < refusals.size(); i++) {
    problems.insert(problems.begin() + static_cast<ptrdiff_t>(refusals[i].first + i),
                    std::move(refusals[i].second));
  }
  options = options_with_defaults();
  check_combinations();
  refuse_unfit_maps();
  note_without_effect();
  if (doubts.empty()) {
    for (std::string& warning : map_warnings(options)) notes.push_back(std::move(warning));
  }
  const std::string warning = maxmemory_warning(options);
  const std::vector<Source>& limits = sources_[find_option("maxmemory")];
  if (!warning.empty() && !limits.empty()) notes.push_back(limits.back().written.message(warning));
}

// Each check runs only if the options that it relies on are known.
void ConfigLoader::check_combinations() {
  if (options.has_bus()) check_bus(*this);
  if (!doubts.has_option({"failover-peers", "port", "tls-port", "tls-cluster", "cluster-port"})) {
    for (const FailoverProblem& problem : failover_problems(options))
      refuse(problem.option, problem.why);
  }
  if (const Bytes name = backups_without_cluster(options);
      !name.empty() && !doubts.has_option({"cluster-enabled", "failover-peers"}))
    refuse(name, kBackupsNeedCluster);
  if (!options.aclfile.empty() && !users.empty()) {
    refuse("aclfile", "the configuration defines users too (" + users[0].written.where() +
                          "): keep them all in one place");
  }
  if (const Bytes problem = tls_problem(options);
      !problem.empty() && !doubts.has_option({"tls-*-file", "tls-ca-cert-dir", "tls-auth-clients"}))
    refuse(option_that_needs_tls(options), problem);
  if (!options.cluster_seeds.empty() && !options.cluster_enabled &&
      !doubts.has_option({"cluster-enabled"}))
    refuse("cluster-seeds", kSeedsNeedCluster);
  if (const auto problem = tier_problem(options); problem && !doubts.has_option({"tier-*"}))
    refuse(problem->option, problem->why);
  check_archive_options(*this);
}

// A map may have several lines. The problem names the one since which the map has had this error.
void ConfigLoader::refuse_unfit_maps() {
  if (doubts.has_option(
          {"databases", "maxmemory", "tier-dir", "appendfsync", "backup-count", "failover-peers"}))
    return;
  for (const MapDefinition& map : options.maps) {
    const Status fits = check_map(map, options);
    if (fits.ok() || doubts.has_map(map.name)) continue;
    std::string place;
    for (auto step = map_steps_.rbegin(); step != map_steps_.rend(); ++step) {
      if (step->result.name != map.name) continue;
      const Status then = check_map(step->result, options);
      if (then.ok() || then.error() != fits.error()) break;
      place = step->written.place;
    }
    // The error begins with "map 'page:*'", so two dashes make it name the flag.
    problems.push_back((place.empty() ? "--" : place + ": ") + fits.error());
  }
}

// One line for all options that do nothing for the same reason.
void ConfigLoader::note_without_effect() {
  std::vector<std::pair<Bytes, std::string>> groups;
  for (const Option* option : order_) {
    if (option->missing.empty() || option_is_default(options, *option)) continue;
    const Setting& last = sources_[option].back().written;
    const std::string name = (last.syntax == Setting::Syntax::kFlag ? "--" : "") +
                             std::string(option->name) +
                             (last.place.empty() ? "" : " (" + last.place + ")");
    auto group = std::ranges::find(groups, option->missing, &std::pair<Bytes, std::string>::first);
    if (group == groups.end())
      groups.emplace_back(option->missing, name);
    else
      group->second += ", " + name;
  }
  for (const auto& [reason, names] : groups)
    notes.push_back("no effect, because " + std::string(reason) + ": " + names);
  if (*parse_duration_ms(options.warm_restart) > 0 && (options.appendonly || saves_dump(options))) {
    notes.emplace_back(
        "warm-restart has no effect while a stop writes the AOF or dump.rdb, whose values also "
        "return after a crash: set appendonly no and save \"\"");
  }
}

std::string ConfigLoader::problem_text() const {
  std::string text;
  for (size_t i = 0; i < problems.size() && i < kProblemsShown; i++)
    text += (i > 0 ? "\n" : "") + printable(problems[i], kProblemShownMax);
  if (problems.size() > kProblemsShown)
    text += formatted("\n... and {} more", problems.size() - kProblemsShown);
  return text;
}

std::string ConfigLoader::path(const std::string& name) const {
  return name.starts_with('/') || directory.empty() ? name : directory + "/" + name;
}

std::string did_you_mean(Bytes written, NameForm form) {
  std::string near = nearest_option(written);
  if (near.empty()) return {};
  if (form != NameForm::kFull) near.erase(0, near.find('.') + 1);
  return ": did you mean " + (form == NameForm::kFlag ? "--" + near : near) + "?";
}

const Directive* find_directive(Bytes name) {
  const auto found = std::ranges::find_if(
      kDirectives, [&](const Directive& row) { return equal_ignore_case(row.name, name); });
  return found == std::end(kDirectives) ? nullptr : found;
}

std::string refusal(const Directive& directive, Setting::Syntax syntax) {
  if (!directive.instead.empty())
    return std::string(directive.why) + "; " + std::string(directive.instead);
  return std::string(directive.why) +
         (syntax == Setting::Syntax::kFlag ? "; leave it out" : "; delete the line");
}

}  // namespace cobnut
