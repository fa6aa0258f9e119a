#include "acl/selector.h"

#include <algorithm>

#include "acl/absent_commands.h"
#include "base/quoting.h"

namespace cobnut::acl {
namespace {

// Clients look for these words of Redis.
constexpr Bytes kUnknownName = "Unknown command or category name in ACL";
constexpr Bytes kArgumentOfSubcommand = "Allowing first-arg of a subcommand is not supported";
constexpr Bytes kAfterAllKeys =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr Bytes kAfterAllChannels =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";
// A user whom Valkey keeps out of a database must not get in here.
constexpr Bytes kNoDatabaseRules =
    "Syntax error. There are no permissions for single databases: only 'alldbs' is accepted";

void append_word(std::string& text, Bytes word) {
  if (!text.empty() && !word.empty()) text += ' ';
  text += word;
}

}  // namespace

bool is_one_word(Bytes text) {
  return std::ranges::none_of(text, [](char c) { return c == '\0' || is_space(c); });
}

// ---- rules

Bytes Selector::apply(Bytes rule, const Catalog& catalog) {
  if (rule.empty() || !is_one_word(rule)) return kRuleSyntax;
  const std::string lower = to_lower(rule);
  if (lower == "allkeys" || lower == "~*" || lower == "resetkeys") {
    all_keys_ = lower != "resetkeys";
    keys_.clear();
  } else if (lower == "allchannels" || lower == "&*" || lower == "resetchannels") {
    all_channels_ = lower != "resetchannels";
    channels_.clear();
  } else if (lower == "allcommands" || lower == "+@all") {
    reset_commands(true);
  } else if (lower == "nocommands" || lower == "-@all") {
    reset_commands(false);
  } else if (lower == "alldbs") {
    return {};  // every user has all databases
  } else if (lower == "resetdbs" || lower.starts_with("db=")) {
    return kNoDatabaseRules;
  } else if (rule[0] == '~' || rule[0] == '%') {
    return add_keys(rule);
  } else if (rule[0] == '&') {
    return add_channels(rule.substr(1));
  } else {
    return rule[0] == '+' || rule[0] == '-' ? change_commands(lower, catalog) : kRuleSyntax;
  }
  return {};
}

// "~pattern", or "%RW~pattern" with one or both letters.
Bytes Selector::add_keys(Bytes rule) {
  if (all_keys_) return kAfterAllKeys;
  const size_t tilde = std::min(rule.find('~'), rule.size());
  KeyNeeds grants = tilde == 0 ? kReadsAndWrites : 0;
  for (const char letter : to_lower(rule.substr(1, std::max<size_t>(tilde, 1) - 1))) {
    if (letter != 'r' && letter != 'w') return kRuleSyntax;
    grants |= letter == 'r' ? kReads : kWrites;
  }
  if (grants == 0) return kRuleSyntax;
  const Bytes pattern = rule.substr(std::min(tilde + 1, rule.size()));
  auto same = std::ranges::find_if(keys_, [&](const KeyRule& old) {  //
    return old.pattern.text() == pattern;
  });
  if (same == keys_.end()) same = keys_.insert(same, {Pattern(pattern), 0});
  same->grants |= grants;
  if (pattern == "*" && same->grants == kReadsAndWrites) {  // its text is "~*", which means all
    all_keys_ = true;
    keys_.clear();
  }
  return {};
}

Bytes Selector::add_channels(Bytes pattern) {
  if (all_channels_) return kAfterAllChannels;
  if (!allows_channel_pattern(pattern)) channels_.emplace_back(pattern);
  return {};
}

// "+name", "-name", "+@category" or "-@category", in lower case.
Bytes Selector::change_commands(const std::string& rule, const Catalog& catalog) {
  const bool allows = rule[0] == '+';
  const Bytes name = Bytes(rule).substr(1);
  const auto category =
      name.starts_with('@') ? catalog.categories.find(name.substr(1)) : catalog.categories.end();
  if (category != catalog.categories.end()) {
    set_commands(category->second, allows);
  } else if (const auto command = catalog.commands.find(name); command != catalog.commands.end()) {
    set_commands(command->second.family | command->second.synonyms, allows);
    named_ = (named_ & ~command->second.family).set(command->second.number, allows);
  } else if (!is_absent(name, catalog)) {
    return allows ? allow_first_argument(rule, catalog) : kUnknownName;
  }
  commands_ = granted_;
  for (const Catalog::Counterparts& row : catalog.counterparts) {
    if ((denied_ & row.of_redis).any()) commands_ &= ~row.of_cobnut | named_;
  }
  remember(rule);
  return {};
}

Bytes Selector::allow_first_argument(const std::string& rule, const Catalog& catalog) {
  const size_t bar = rule.rfind('|');
  if (bar == Bytes::npos) return kUnknownName;
  const auto command = catalog.commands.find(Bytes(rule).substr(1, bar - 1));
  if (command == catalog.commands.end()) return kUnknownName;
  if (command->first.find('|') != Bytes::npos) return kArgumentOfSubcommand;
  const Bytes argument = Bytes(rule).substr(bar + 1);
  if (argument.empty()) return kRuleSyntax;
  if (command->second.family.count() > 1) return kUnknownName;  // it has no such subcommand
  const size_t number = command->second.number;
  if (!allows_first_argument(number, argument)) first_arguments_.emplace_back(number, argument);
  remember(rule);
  return {};
}

void Selector::set_commands(const CommandSet& commands, bool allowed) {
  granted_ = allowed ? granted_ | commands : granted_ & ~commands;
  denied_ = allowed ? denied_ & ~commands : denied_ | commands;
  std::erase_if(first_arguments_, [&](const auto& first) { return commands[first.first]; });
}

void Selector::reset_commands(bool allowed) {
  set_commands(CommandSet().set(), allowed);
  commands_ = granted_;
  denied_ = named_ = {};
  from_all_commands_ = allowed;
  command_rules_.clear();
}

// The rule goes to the end. It overrides those of the same name and of its subcommands.
void Selector::remember(const std::string& rule) {
  const Bytes name = Bytes(rule).substr(1);
  std::erase_if(command_rules_, [&](Bytes old) {
    old.remove_prefix(1);
    return old.starts_with(name) && (old.size() == name.size() || old[name.size()] == '|');
  });
  command_rules_.push_back(rule);
}

// ---- queries

bool Selector::allows_first_argument(size_t number, Bytes argument) const {
  return std::ranges::any_of(first_arguments_, [&](const auto& first) {
    return first.first == number && equal_ignore_case(first.second, argument);
  });
}

bool Selector::allows_prefix(Bytes prefix, KeyNeeds needs) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const KeyRule& rule) {
           const GlobPrefix beginning = glob_prefix(rule.pattern.text());
           return (rule.grants & needs) == needs && beginning.rest == "*" &&
                  prefix.starts_with(beginning.literal);
         });
}

bool Selector::allows_channel(Bytes channel) const {
  return all_channels_ ||
         std::ranges::any_of(channels_, [&](const Pattern& rule) { return rule.matches(channel); });
}

bool Selector::allows_channel_pattern(Bytes pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const Pattern& rule) {
           return rule.text() == pattern;
         });
}

// ---- texts

std::string Selector::commands_text() const {
  std::string text = from_all_commands_ ? "+@all" : "-@all";
  for (const std::string& rule : command_rules_) append_word(text, rule);
  return text;
}

std::string Selector::keys_text() const {
  std::string text = all_keys_ ? "~*" : "";
  for (const KeyRule& rule : keys_) {
    append_word(text, rule.grants == kReads ? "%R~" : rule.grants == kWrites ? "%W~" : "~");
    text += rule.pattern.text();
  }
  return text;
}

std::string Selector::channels_text() const {
  std::string text = all_channels_ ? "&*" : "";
  for (const Pattern& rule : channels_) append_word(text, "&" + rule.text());
  return text;
}

std::string Selector::text() const {
  std::string text = keys_text();
  if (!all_channels_) append_word(text, "resetchannels");
  append_word(text, channels_text());
  append_word(text, commands_text());
  return text;
}

}  // namespace cobnut::acl
