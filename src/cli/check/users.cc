#include "cli/check/users.h"

#include <algorithm>

#include "acl/user_list.h"
#include "config/redis_conf.h"
#include "server_state/user_sources.h"

namespace cobnut::cli::check {
namespace {

constexpr char kLockedDefault[] = "user default on resetpass ~* &* +@all";
constexpr char kPasswordAdvice[] = "# Append >PASSWORD to a user's line, or it cannot log in.";

std::string conf_line(const acl::User& user) {
  std::string line = "user " + conf_word(user.name());
  const std::string rules = user.text();
  for (const Bytes rule : acl::rule_words(rules)) line += " " + conf_word(rule);
  return line;
}

// A line is "user NAME RULES...". A user with a rule that Cobnut refuses is off, since it might
// get more permissions without that rule.
void add_user(Bytes line, const acl::RuleContext& context, acl::UserList& users, Section& section) {
  const std::vector<Bytes> words = acl::rule_words(line);
  if (words.size() < 2) return;
  std::vector<Bytes> rules(words.begin() + 2, words.end());
  std::erase_if(rules, [](Bytes rule) { return rule.starts_with('#') || rule.starts_with('>'); });
  const Status added = acl::change_user(users, words[1], rules, context, /*shows_secrets=*/false);
  if (added.ok()) return;
  section.obstacle("Cobnut refuses the user " + std::string(words[1]) + ": " + added.error());
  static_cast<void>(acl::change_user(users, words[1], {}, context));
}

}  // namespace

std::vector<std::string> translate_users(const Answer& acl_list, const CommandTable& commands,
                                         Section& section) {
  if (acl_list.is_error()) section.refused("Users", "ACL LIST", acl_list);
  const acl::Catalog catalog = catalog_of(commands);
  acl::UserList users;
  for (const Answer& line : acl_list.elements) add_user(line.text, {catalog}, users, section);
  for (const std::string& warning : warnings_about_rules(users, catalog))
    section.note(warning + ".");

  std::vector<std::string> lines, locked;
  if (!users.contains(acl::kDefaultUser)) {
    lines.emplace_back(kLockedDefault);
    locked.emplace_back(acl::kDefaultUser);
  }
  for (const auto& [name, user] : users) {
    const bool is_open = user->is_on() && !user->needs_password() && user->may_do_everything();
    if (name == acl::kDefaultUser && is_open) continue;  // It is so without a line.
    lines.push_back(conf_line(*user));
    if (user->is_on() && user->needs_password()) locked.push_back(name);
  }
  if (locked.empty()) return lines;
  section.note("The file has no passwords, so add them for " + listed(locked) +
               ". Until then, these users cannot log in.");
  lines.insert(lines.begin(), kPasswordAdvice);
  return lines;
}

}  // namespace cobnut::cli::check
