#include "main/check/deny_lists.h"

#include <algorithm>
#include <map>

#include "base/text.h"

namespace cobnut::check {
namespace {

// A user who may not run one of Redis's commands in a row must not get Cobnut's.
struct Counterparts {
  Bytes of_redis, of_cobnut;
};
constexpr Counterparts kCounterparts[] = {
    {"flushall flushdb", "map.clear"},
    {"flushall flushdb config|set", "map.set map.del map.load map.store archive|as archive|prune"},
    {"config|set acl|setuser acl|load", "config|reload config|forget"},
    {"config|get acl|list", "config|export config|origins"},
    {"save bgsave", "backup"},
    {"cluster|forget cluster|reset", "cluster|leave"}};

// Returns rules such as " -map.clear -backup".
std::string missing_denials(const acl::Selector& selector, const acl::Catalog& catalog) {
  const auto is_allowed = [&](Bytes name) {
    return selector.allows_command(catalog.commands.at(std::string(name)).number);
  };
  std::string rules;
  for (const Counterparts& row : kCounterparts) {
    if (std::ranges::all_of(acl::rule_words(row.of_redis), is_allowed)) continue;
    for (const Bytes name : acl::rule_words(row.of_cobnut)) {
      if (is_allowed(name)) rules.append(" -").append(name);
    }
  }
  return rules;
}

}  // namespace

void extend_deny_lists(acl::UserList& users, const acl::Catalog& catalog, Section& section) {
  std::map<std::string, std::vector<std::string>> by_denials;
  for (const auto& [name, user] : acl::UserList(users)) {
    const std::string own = missing_denials(user->root(), catalog);
    if (!own.empty()) by_denials[own].push_back(name);
    std::string rules = own + " clearselectors";
    for (const acl::Selector& selector : user->selectors()) {
      const std::string denials = missing_denials(selector, catalog);
      if (!denials.empty()) by_denials[denials].push_back("a selector of " + name);
      rules += " (" + selector.text() + denials + ")";
    }
    const Status changed = acl::change_user(users, name, acl::rule_words(rules), {catalog});
    if (!changed.ok()) section.obstacle("Cobnut refuses the user " + name + ": " + changed.error());
  }
  for (const auto& [denials, names] : by_denials) {
    section.note("Cobnut's own commands would get around the rules of " + listed(names) +
                 ". The printed file appends these, and so should yours:" + denials);
  }
}

}  // namespace cobnut::check
