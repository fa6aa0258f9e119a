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
constexpr size_t kRulesBytesMax = 64 * 1024;  // the limit of User::text()
constexpr size_t kNameBytesMax = 1024;

class User {
 public:
  // It is off, has no password and may run nothing.
  User(Bytes name, bool all_channels) : name_(name), root_(all_channels) {}
  // Returns the `default` user of a server without rules. An empty password means nopass.
  static User initial(Bytes password);
  // Returns the user of a node's connection (node_user.h), which may only replicate. `login_name`
  // is the user whose password the node has proved, or kNodeUser if it has proved the secret.
  static User of_node(Bytes login_name, const RuleContext& context);

  // Returns a copy with these rules applied. A selector may be one word, or several from "(" to
  // ")". An error has Redis's text, without "ERR ". With `shows_secrets` it may contain a password.
  Result<User> with_rules(std::span<const Bytes> words, const RuleContext& context,
                          bool shows_secrets = true) const;
  // Replaces all passwords, as requirepass does. An empty password means nopass.
  User with_password(Bytes password) const;

  const std::string& name() const { return name_; }
  // It differs from name() only after of_node().
  const std::string& login_name() const { return login_name_.empty() ? name_ : login_name_; }
  bool is_on() const { return on_; }
  bool needs_password() const { return !nopass_; }
  bool is_open() const { return on_ && nopass_; }  // Anyone can log in as this user.
  // Whether it is on and has this password. The hashes are compared in constant time.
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
  // Returns the rules that turn a new user into this one. They are its line in ACL LIST, after
  // "user NAME ".
  std::string text() const;

 private:
  Bytes apply(Bytes rule, const RuleContext& context);
  Bytes change_passwords(Bytes rule);
  Bytes add_selector(Bytes rules, const RuleContext& context);

  std::string name_, login_name_;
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
// Returns an error text, which is empty for a valid name.
Bytes name_error(Bytes name);
// Splits a line of rules into words. Quotes have no special meaning.
std::vector<Bytes> rule_words(Bytes line);

}  // namespace cobnut::acl
