// The `user` lines of a configuration file, for CONFIG REWRITE. A line that is still true stays as
// it is. One thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/config_loader.h"
#include "config/rewrite.h"

namespace cobnut {

constexpr Bytes kUserDirective = "user";  // in TOML a table: alice = "on >password ~* +@all"

// The rules that a user's line has to get. Empty: the line has to go. Nothing: it is true.
std::optional<Bytes> new_rules(const WantedUsers& wanted, Bytes name,
                               const std::vector<std::string>& rules);
// The users that need a line and have none.
std::vector<std::string> users_without_line(const WantedUsers& wanted,
                                            std::span<const UserSetting> lines);

// Replaces or drops the lines of a redis.conf that are no longer true.
void replace_user_lines(std::vector<std::string>& lines, const WantedUsers& wanted);
std::string user_conf_line(Bytes name, Bytes rules);

}  // namespace cobnut
