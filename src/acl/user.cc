#include "acl/user.h"

#include <sha2.h>

#include <algorithm>

#include "acl/node_user.h"
#include "base/format.h"
#include "base/hmac.h"
#include "base/quoting.h"
#include "base/text.h"

namespace cobnut::acl {
namespace {

constexpr size_t kHashDigits = 2 * SHA256_DIGEST_LENGTH;
constexpr size_t kRuleShownMax = 256;  // bytes of a wrong rule that its error repeats

// Clients look for these words of Redis.
constexpr Bytes kNoSuchPassword =
    "The password you are trying to remove from the user does not exist";
constexpr Bytes kWrongHash =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
    "characters";

constexpr Bytes kPasswordSigns = "><#!";

Error too_many_rules() {
  return Error{formatted("The rules of a user may take at most {} bytes", kRulesBytesMax)};
}

// The rule for an error. Without secrets it ends at the sign of a password, also in a selector.
std::string shown_rule(Bytes rule, bool shows_secrets) {
  const size_t secret = shows_secrets ? Bytes::npos : rule.find_first_of(kPasswordSigns);
  if (secret == Bytes::npos) return printable(rule, kRuleShownMax);
  return printable(rule.substr(0, secret + 1), kRuleShownMax) + "...";
}

// The words, with those of each selector joined to one.
Result<std::vector<std::string>> join_selectors(std::span<const Bytes> words, bool shows_secrets) {
  std::vector<std::string> rules;
  for (size_t i = 0; i < words.size(); i++) {
    const Bytes first = words[i];
    std::string& rule = rules.emplace_back(first);
    while (first.starts_with('(') && !words[i].ends_with(')')) {
      if (++i == words.size()) {
        return Error{"Unmatched parenthesis in acl selector starting at '" +
                     shown_rule(first, shows_secrets) + "'."};
      }
      (rule += ' ') += words[i];
    }
  }
  return rules;
}

}  // namespace

std::string password_hash(Bytes password) {
  SHA2_CTX context;
  SHA256Init(&context);
  if (!password.empty())
    SHA256Update(&context, reinterpret_cast<const uint8_t*>(password.data()), password.size());
  char digits[kHashDigits + 1];
  return SHA256End(&context, digits);
}

Bytes name_error(Bytes name) {
  static_assert(kNameBytesMax == 1024);
  if (name.empty() || name.size() > kNameBytesMax) return "Usernames have from 1 to 1024 bytes";
  if (name == kNodeUser) return "This username is reserved for nodes that have the cluster secret";
  return is_one_word(name) ? Bytes() : "Usernames can't contain spaces or null characters";
}

std::vector<Bytes> rule_words(Bytes line) { return split_words<Bytes>(line, kSpaceCharacters); }

User User::initial(Bytes password) {
  User user(kDefaultUser, true);
  user.on_ = true;
  for (const Bytes rule : {"allkeys", "allcommands"}) user.root_.apply(rule, Catalog());
  return user.with_password(password);
}

// ---- rules

Result<User> User::with_rules(std::span<const Bytes> words, const RuleContext& context,
                              bool shows_secrets) const {
  size_t bytes = 0;
  for (const Bytes word : words) bytes += word.size() + 1;
  if (bytes > kRulesBytesMax + 1) return too_many_rules();
  Result<std::vector<std::string>> rules = join_selectors(words, shows_secrets);
  RETURN_IF_ERROR(rules);
  User changed = *this;
  for (const std::string& rule : *rules) {
    const Bytes wrong = changed.apply(rule, context);
    if (wrong.empty()) continue;
    return Error{"Error in ACL SETUSER modifier '" + shown_rule(rule, shows_secrets) +
                 "': " + std::string(wrong)};
  }
  if (changed.text().size() > kRulesBytesMax) return too_many_rules();
  return changed;
}

User User::of_node(Bytes login_name, const RuleContext& context) {
  constexpr Bytes kRules[] = {"on", "+ping", "+replconf", "+psync", "+sync"};
  Result<User> user = User(kNodeUser, false).with_rules(kRules, context);
  user->login_name_ = login_name;
  return std::move(*user);
}

User User::with_password(Bytes password) const {
  User changed = *this;
  changed.nopass_ = password.empty();
  changed.hashes_.clear();
  if (!password.empty()) changed.hashes_.push_back(password_hash(password));
  return changed;
}

Bytes User::apply(Bytes rule, const RuleContext& context) {
  if (rule.empty()) return {};
  if (kPasswordSigns.find(rule[0]) != Bytes::npos) return change_passwords(rule);
  if (rule.starts_with('(') && rule.ends_with(')'))
    return add_selector(rule.substr(1, rule.size() - 2), context);
  const std::string word = to_lower(rule);
  if (word == "on" || word == "off") {
    on_ = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    nopass_ = word == "nopass";
    hashes_.clear();
  } else if (word == "sanitize-payload" || word == "skip-sanitize-payload") {
    skips_sanitizing_ = word != "sanitize-payload";
  } else if (word == "clearselectors") {
    selectors_.clear();
  } else if (word == "reset") {
    *this = User(name_, context.all_channels);
  } else {
    return root_.apply(rule, context.catalog);
  }
  return {};
}

Bytes User::change_passwords(Bytes rule) {
  const bool is_hashed = rule[0] == '#' || rule[0] == '!';
  const std::string hash = is_hashed ? std::string(rule.substr(1)) : password_hash(rule.substr(1));
  if (hash.size() != kHashDigits || hash.find_first_not_of("0123456789abcdef") != Bytes::npos)
    return kWrongHash;
  if (rule[0] == '<' || rule[0] == '!')
    return std::erase(hashes_, hash) == 0 ? kNoSuchPassword : Bytes();
  if (std::ranges::find(hashes_, hash) == hashes_.end()) hashes_.push_back(hash);
  nopass_ = false;
  return {};
}

Bytes User::add_selector(Bytes rules, const RuleContext& context) {
  Selector selector(context.all_channels);
  for (const Bytes rule : rule_words(rules)) {
    if (rule.ends_with(')')) return kRuleSyntax;  // in a file it would end the selector
    if (const Bytes wrong = selector.apply(rule, context.catalog); !wrong.empty()) return wrong;
  }
  selectors_.push_back(std::move(selector));
  return {};
}

// ---- queries

bool User::accepts(const std::string& password_hash) const {
  bool is_known = nopass_;
  for (const std::string& hash : hashes_) is_known |= same_secret(hash, password_hash);
  return on_ && is_known;
}

bool User::may_do_everything() const {
  return any_selector([](const Selector& selector) { return selector.allows_everything(); });
}

std::vector<Bytes> User::flags() const {
  std::vector<Bytes> flags{on_ ? "on" : "off"};
  if (nopass_) flags.emplace_back("nopass");
  flags.emplace_back(skips_sanitizing_ ? "skip-sanitize-payload" : "sanitize-payload");
  return flags;
}

std::string User::text() const {
  std::string text;
  for (const Bytes flag : flags()) (text += flag) += ' ';
  for (const std::string& hash : hashes_) text += "#" + hash + " ";
  text += root_.text();
  for (const Selector& selector : selectors_) text += " (" + selector.text() + ")";
  return text;
}

}  // namespace cobnut::acl
