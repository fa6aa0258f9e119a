#include "cli/check/options.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/translation.h"
#include "cli/check/users.h"
#include "config/redis_conf.h"
#include "types/listpack/backlen.h"

namespace cobnut::cli::check {
namespace {

constexpr int64_t kFirstTrialPort = 7379;
constexpr Bytes kFirstUnknownVersion = "8.9.0";  // Cobnut is compared with Redis 8.8.

// INFO has a field such as db40 for each database with keys.
int64_t databases_in_use(const Node& node) {
  int64_t count = 0;
  for (const auto& [field, value] : node.info()) {
    const std::optional<int64_t> db = parse_int(field.starts_with("db") ? field.substr(2) : "");
    if (db && *db < INT64_MAX) count = std::max(count, *db + 1);
  }
  return count;
}

// A rollback needs files that the source can read.
void take_rdb_reader(const Node& node, Translation& translation) {
  if (node.info().contains("cobnut_version")) return;
  const listpack::Backlen backlen = node.is_valkey()
                                        ? listpack::backlen_of_valkey(node.info("valkey_version"))
                                        : listpack::backlen_of_redis(node.info("redis_version"));
  if (backlen == listpack::Backlen::kNarrow)
    translation.take("rdb-reader", node.is_valkey() ? "valkey-9.1" : "redis-8.8");
}

// Managed services refuse CONFIG, but their INFO has the most important options.
void take_info(const Node& node, Translation& translation) {
  const auto take = [&](const std::string& option, const std::string& field, bool is_yes_no) {
    const std::string value = node.info(field);
    if (!value.empty()) translation.take(option, !is_yes_no ? value : value == "1" ? "yes" : "no");
  };
  take("redis-version", "redis_version", false);
  take("maxmemory", "maxmemory", false);
  take("maxmemory-policy", "maxmemory_policy", false);
  take("appendonly", "aof_enabled", true);
  take("cluster-enabled", "cluster_enabled", true);
  if (const int64_t count = databases_in_use(node); count > Options().databases)
    translation.take("databases", to_text(count));
}

// Cobnut's own options name its archive, its stores and its peers, which a trial must not use.
Status read_options(Node& node, Translation& translation, Section& section) {
  take_info(node, translation);
  take_rdb_reader(node, translation);
  Result<Answer> pairs = node.ask({"CONFIG", "GET", "*"});
  RETURN_IF_ERROR(pairs);
  if (pairs->is_error()) section.refused("Most options", "CONFIG GET", *pairs);
  if (!pairs->is_error() && pairs->elements.empty())
    section.not_checked("Most options: CONFIG GET shows none.");
  for (size_t i = 0; i + 1 < pairs->elements.size(); i += 2) {
    const std::string& name = pairs->elements[i].text;
    const Option* const option = find_option(name);
    if (option == nullptr || !option->ours) translation.take(name, pairs->elements[i + 1].text);
  }
  return Ok{};
}

// The file follows the first master, so the others are only compared with it.
Status compare_masters(Source& source, const Translation& first, const Answer& first_users,
                       Section& section) {
  std::set<std::string> differing;
  for (size_t i = 1; i < source.masters.size(); i++) {
    Translation other(section);
    RETURN_IF_ERROR(read_options(source.masters[i], other, section));
    for (std::string& name : first.differing_from(other)) differing.insert(std::move(name));
    Result<Answer> users = source.masters[i].ask({"ACL", "LIST"});
    RETURN_IF_ERROR(users);
    if (!std::ranges::equal(users->elements, first_users.elements, {}, &Answer::text,
                            &Answer::text))
      differing.insert("their users");
  }
  if (differing.empty()) return Ok{};
  section.note("The masters differ in " + listed({differing.begin(), differing.end()}) +
               ". The file follows " + source.masters[0].address().text() + ".");
  return Ok{};
}

// A trial must not take the port of a server that is just restarting.
int64_t trial_port(const Source& source) {
  std::set<int64_t> taken;
  for (const std::deque<Node>* nodes : {&source.masters, &source.replicas}) {
    for (const Node& node : *nodes)
      taken.insert({node.address().port, parse_int(node.info("tcp_port")).value_or(0)});
  }
  int64_t port = kFirstTrialPort;
  while (taken.contains(port)) port++;
  return port;
}

// Some values are wrong only in combination, which the reader of files knows.
void try_file(Section& section) {
  ConfigLoader loader;
  read_redis_conf(section.script(), "the file", loader);
  loader.finish();
  for (const std::string& problem : loader.problems)
    section.obstacle("Cobnut refuses " + problem + ".");
}

}  // namespace

Status check_options(Source& source, const CheckFlags& flags, const CommandTable& commands,
                     Report& report) {
  Section& section = report.section("Options");
  Node& first = source.masters.front();
  Translation translation(section);
  RETURN_IF_ERROR(read_options(first, translation, section));
  Result<Answer> users = first.ask({"ACL", "LIST"});
  RETURN_IF_ERROR(users);
  if (flags.output != CheckFlags::Output::kConfig)
    section.note("--print-config prints a configuration file for Cobnut.");
  if (first.info().empty()) section.not_checked("The version: the server refuses INFO.");
  if (!first.info().empty() && !first.is_before(kFirstUnknownVersion))
    section.note("Cobnut follows Redis 8.8, and may lack later arguments of its commands.");
  translation.report();
  section.lines = translation.lines(trial_port(source));
  for (std::string& line : translate_users(*users, commands, section))
    section.lines.push_back(std::move(line));
  try_file(section);
  if (flags.output == CheckFlags::Output::kText) section.lines.clear();
  return compare_masters(source, translation, *users, section);
}

}  // namespace cobnut::cli::check
