#include "config/user_lines.h"

#include <set>

#include "base/quoting.h"
#include "base/text.h"
#include "config/redis_conf.h"

namespace cobnut {

std::optional<Bytes> new_rules(const WantedUsers& wanted, Bytes name,
                               const std::vector<std::string>& rules) {
  const auto user = wanted.users.find(name);
  if (user == wanted.users.end()) return Bytes();
  if (wanted.rules_of(rules) == user->second.rules) return std::nullopt;
  return user->second.rules;
}

std::vector<std::string> users_without_line(const WantedUsers& wanted,
                                            std::span<const UserSetting> lines) {
  std::set<Bytes> written;
  for (const UserSetting& line : lines) written.insert(line.name);
  std::vector<std::string> names;
  for (const auto& [name, user] : wanted.users) {
    if (!user.is_implied && !written.contains(name)) names.push_back(name);
  }
  return names;
}

void replace_user_lines(std::vector<std::string>& lines, const WantedUsers& wanted) {
  std::vector<std::string> kept;
  for (std::string& line : lines) {
    const std::vector<std::string> words = split_quoted(line).value_or(std::vector<std::string>());
    std::optional<Bytes> rules;
    if (words.size() >= 2 && equal_ignore_case(words[0], kUserDirective))
      rules = new_rules(wanted, words[1], {words.begin() + 2, words.end()});
    if (!rules) {
      kept.push_back(std::move(line));
    } else if (!rules->empty()) {
      kept.push_back(user_conf_line(words[1], *rules));
    }
  }
  lines = std::move(kept);
}

std::string user_conf_line(Bytes name, Bytes rules) {
  std::string line = std::string(kUserDirective) + " " + conf_word(name);
  for (const std::string& rule : split_words(rules)) line += " " + conf_word(rule);
  return line;
}

}  // namespace cobnut
