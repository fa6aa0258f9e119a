// A user: how it logs in, and what it may do. Rules make a changed copy, so a User that others can
// see never changes, and any thread may read it. Source: the rules of Redis 7.2.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "acl/selector.h"
#include "base/result.h"

namespace cobnut::acl {

constexpr Bytes kDefaultUser = "default";
constexpr size_t kRulesBytesMax = 64 * 1024;  // of one user, as text()
constexpr size_t kNameBytesMax = 1024;

class User {
 public:
  // It is off, has no password and may run nothing.
  User(Bytes name, bool all_channels) : name_(name), root_(all_channels) {}
  // `default` as a server without rules has it. An empty password: it needs none.
  static User initial(Bytes password);

  // The same user after these words. A selector may be one word, or several from "(" to ")". The
  // error is in Redis's words, without "ERR ". `shows_secrets`: it may repeat a password.
  Result<User> with_rules(std::span<const Bytes> words, const RuleContext& context,
                          bool shows_secrets = true) const;
  // What requirepass does: this password in place of all others. An empty one: it needs none.
  User with_password(Bytes password) const;

  const std::string& name() const { return name_; }
  bool is_on() const { return on_; }
  bool needs_password() const { return !nopass_; }
  // Whether it is on and has this password. The time tells nothing about its hashes.
  bool accepts(const std::string& password_hash) const;

  const Selector& root() const { return root_; }
  const std::vector<Selector>& selectors() const { return selectors_; }  // those in parentheses
  template <typename Predicate>
  bool any_selector(Predicate holds) const {
    if (holds(root_)) return true;
    for (const Selector& selector : selectors_) {
      if (holds(selector)) return true;
    }
    return false;
  }
  bool may_do_everything() const;

  std::vector<Bytes> flags() const;  // "on", "nopass", "sanitize-payload"
  const std::vector<std::string>& password_hashes() const { return hashes_; }
  // Rules that make this user from a new one: its line in ACL LIST, after "user NAME ".
  std::string text() const;

 private:
  Bytes apply(Bytes rule, const RuleContext& context);
  Bytes change_passwords(Bytes rule);
  Bytes add_selector(Bytes rules, const RuleContext& context);

  std::string name_;
  Selector root_;
  std::vector<Selector> selectors_;
  std::vector<std::string> hashes_;
  bool on_ = false;
  bool nopass_ = false;
  bool skips_sanitizing_ = false;  // it is only shown: RESTORE always checks
};

using UserPointer = std::shared_ptr<const User>;

// SHA-256, as 64 hex digits.
std::string password_hash(Bytes password);
// What is wrong with a name, or nothing.
Bytes name_error(Bytes name);
// The words of a line of rules. Quotes mean nothing in it.
std::vector<Bytes> rule_words(Bytes line);

}  // namespace cobnut::acl
