#include "acl/user_merge.h"

#include <algorithm>
#include <set>

namespace cobnut::acl {
namespace {

using RuleList = std::vector<std::string>;

RuleList rule_list(Bytes text) {
  const std::vector<Bytes> words = rule_words(text);
  return {words.begin(), words.end()};
}

RuleList rules_without(RuleList rules, const RuleList& unwanted) {
  const std::set<Bytes> lookup(unwanted.begin(), unwanted.end());
  std::erase_if(rules, [&](Bytes rule) { return lookup.contains(rule); });
  return rules;
}

void append_rules(RuleList& rules, const RuleList& more) {
  rules.insert(rules.end(), more.begin(), more.end());
}

// ---- the parts in which each rule stands for itself

RuleList switch_of(const User& user) { return {user.is_on() ? "on" : "off"}; }
RuleList sanitizing_of(const User& user) { return {std::string(user.flags().back())}; }
RuleList key_rules_of(const User& user) { return rule_list(user.root().keys_text()); }
RuleList channel_rules_of(const User& user) { return rule_list(user.root().channels_text()); }

RuleList password_rules_of(const User& user) {
  RuleList rules;
  if (!user.needs_password()) rules.emplace_back("nopass");
  for (const std::string& hash : user.password_hashes()) rules.push_back("#" + hash);
  return rules;
}

RuleList selector_rules_of(const User& user) {
  RuleList rules;
  for (const Selector& selector : user.selectors()) rules.push_back("(" + selector.text() + ")");
  return rules;
}

RuleList merge_part(const RuleList& before, const RuleList& edited, RuleList current) {
  if (current == before) return edited;
  const bool only_adds = rules_without(before, edited).empty();
  if (!only_adds) return rules_without(edited, rules_without(before, current));
  append_rules(current, rules_without(rules_without(edited, before), current));
  for (const char* const all : {"~*", "&*"}) {  // No pattern may follow these.
    if (std::ranges::count(current, all) > 0) return {all};
  }
  return current;
}

// ---- commands, whose rules override each other

Selector selector_with(const RuleList& rules, const Catalog& catalog) {
  Selector selector(false);
  for (const std::string& rule : rules) selector.apply(rule, catalog);
  return selector;
}

// The rules of commands come last, except those for a name that the edit has a new rule for.
RuleList merge_command_rules(const RuleList& before, const RuleList& edited,
                             const RuleList& current) {
  RuleList overridden;
  for (const std::string& rule : rules_without(edited, before))
    append_rules(overridden, {"+" + rule.substr(1), "-" + rule.substr(1)});
  RuleList rules = rules_without(edited, rules_without(before, current));
  append_rules(rules, rules_without(rules_without(current, before), overridden));
  return rules;
}

// Categories overlap, so one side's rule may allow what the other has denied. That is denied again.
RuleList merge_commands(const Selector& before, const Selector& edited, const Selector& current,
                        const Catalog& catalog) {
  RuleList old_rules = rule_list(before.commands_text()),
           new_rules = rule_list(edited.commands_text()),
           current_rules = rule_list(current.commands_text());
  if (new_rules == old_rules) return current_rules;
  if (current_rules == old_rules || current_rules == new_rules) return new_rules;
  RuleList denials = rules_without(new_rules, old_rules);
  std::erase_if(denials, [](Bytes rule) { return rule.starts_with('+'); });
  denials.insert(denials.begin(), "+@all");
  const Selector spared = selector_with(denials, catalog);

  RuleList rules = merge_command_rules(old_rules, new_rules, current_rules);
  const Selector merged = selector_with(rules, catalog);
  for (const auto& [name, command] : catalog.commands) {
    const size_t number = command.number;
    if (command.family.count() > 1 || !merged.allows_command(number)) continue;
    const bool was_allowed = before.allows_command(number);
    const bool is_denied_by_edit =
        !edited.allows_command(number) && (was_allowed || !spared.allows_command(number));
    if (is_denied_by_edit || (was_allowed && !current.allows_command(number)))
      rules.push_back("-" + name);
  }
  return rules;
}

}  // namespace

// The result may have too many rules. Then the user is off, which revives nothing.
User merge_edit(const User& before, const User& edited, const User& current,
                const Catalog& catalog) {
  RuleList rules = merge_commands(before.root(), edited.root(), current.root(), catalog);
  for (const auto part : {switch_of, sanitizing_of, password_rules_of, key_rules_of,
                          channel_rules_of, selector_rules_of})
    append_rules(rules, merge_part(part(before), part(edited), part(current)));
  const User blank(current.name(), /*all_channels=*/false);
  Result<User> merged = blank.with_rules(std::vector<Bytes>(rules.begin(), rules.end()), {catalog});
  return merged.ok() ? *merged : blank;
}

}  // namespace cobnut::acl
