// A selector is one set of permissions: commands, keys and channels. A user has one, and may have
// more in parentheses.
// One set must allow a whole request. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "acl/catalog.h"
#include "base/bytes.h"
#include "base/text.h"

namespace cobnut::acl {

// What a command does with a key, as bits. 0: it only asks about the key, as EXISTS does.
using KeyNeeds = uint8_t;
constexpr KeyNeeds kReads = 1, kWrites = 2, kReadsAndWrites = kReads | kWrites;

constexpr Bytes kRuleSyntax = "Syntax error";

// Whether a text can stand as one word in a line of rules: it has no blank and no zero byte.
bool is_one_word(Bytes text);

// A pattern of a rule, for keys or for channels. It matches as the patterns of KEYS do.
// Cost: one comparison if its only special character is a final star, else O(pattern x name).
class Pattern {
 public:
  explicit Pattern(Bytes text)
      : text_(text),
        prefix_bytes_(text.ends_with('*') && text.find_first_of("*?[\\") == text.size() - 1
                          ? text.size() - 1
                          : 0) {}

  const std::string& text() const { return text_; }
  bool matches(Bytes name) const {
    if (prefix_bytes_ == 0) return glob_match(text_, name);
    return name.size() >= prefix_bytes_ &&
           same_bytes({name.data(), prefix_bytes_}, {text_.data(), prefix_bytes_});
  }

 private:
  std::string text_;
  size_t prefix_bytes_;  // 0 unless the pattern is a plain prefix with a final star
};

class Selector {
 public:
  explicit Selector(bool all_channels) : all_channels_(all_channels) {}

  // Applies one rule: "+get", "~app:*", "allchannels". Returns an error text, which is empty on
  // success.
  Bytes apply(Bytes rule, const Catalog& catalog);

  bool allows_everything() const { return all_keys_ && all_channels_ && commands_.all(); }
  bool allows_command(size_t number) const { return commands_[number]; }
  // Whether a rule such as "+select|0" allows the command with this first argument.
  bool allows_first_argument(size_t number, Bytes argument) const;
  bool allows_key(Bytes key, KeyNeeds needs) const {
    for (const KeyRule& rule : keys_) {
      if ((rule.grants & needs) == needs && rule.pattern.matches(key)) return true;
    }
    return all_keys_;
  }
  // Whether one rule allows every key that begins with `prefix`. "user:?" matches the text
  // "user:*", but does not allow that prefix.
  bool allows_prefix(Bytes prefix, KeyNeeds needs) const;
  bool reads_all_keys() const { return allows_prefix("", kReads); }
  bool allows_channel(Bytes channel) const;
  bool allows_channel_pattern(Bytes pattern) const;  // a rule must have exactly this pattern

  // As ACL GETUSER shows them: "-@all +get", "~a %R~b", "&news".
  std::string commands_text() const;
  std::string keys_text() const;
  std::string channels_text() const;
  // Returns the rules that turn a new selector into this one.
  std::string text() const;

 private:
  struct KeyRule {
    Pattern pattern;
    KeyNeeds grants;
  };

  Bytes add_keys(Bytes rule);
  Bytes add_channels(Bytes pattern);
  Bytes change_commands(const std::string& rule, const Catalog& catalog);
  Bytes allow_first_argument(const std::string& rule, const Catalog& catalog);
  void set_commands(const CommandSet& commands, bool allowed);
  void reset_commands(bool allowed);
  void remember(const std::string& rule);

  CommandSet commands_;  // `granted_`, without what Catalog::counterparts withhold
  // By the last rule that covers a command. "-@all" denies nothing here, because it begins a list.
  CommandSet granted_, denied_;
  CommandSet named_;           // the commands that a rule allows by their own names
  std::vector<KeyRule> keys_;  // empty if all_keys_
  bool all_keys_ = false;
  bool all_channels_;
  bool from_all_commands_ = false;          // command_rules_ follow "+@all", and not "-@all"
  std::vector<std::string> command_rules_;  // in lower case, in the order in which they apply
  std::vector<std::pair<size_t, std::string>> first_arguments_;  // with the command's number
  std::vector<Pattern> channels_;                                // empty if all_channels_
};

}  // namespace cobnut::acl
