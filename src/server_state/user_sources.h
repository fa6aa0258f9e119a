// Where users are kept: in the aclfile, or in `user` lines of the configuration. Any thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "acl/user_list.h"
#include "command_api/table.h"
#include "config/config_loader.h"
#include "config/rewrite.h"
#include "server_state/users.h"

namespace cobnut {

// The commands by their own names, whatever rename-command says, and their categories.
acl::Catalog catalog_of(const CommandTable& table);
acl::RuleContext rule_context_of(const acl::Catalog& catalog, const Options& options);

// The users of a start, from the lines or from the aclfile. The error has a line for each problem.
// REQUIRES: the working directory has not been changed to `dir` yet.
Result<acl::UserList> configured_users(const CommandTable& table, const Options& options,
                                       std::span<const UserSetting> lines);

// Lines for the log about rules that may not do what their writer thinks.
std::vector<std::string> warnings_about_rules(const acl::UserList& users,
                                              const acl::Catalog& catalog);

// ACL LOAD and ACL SAVE.
Result<acl::UserList> read_aclfile(const std::string& path, const acl::RuleContext& context,
                                   Bytes requirepass);
Status write_aclfile(const std::string& path, Users& users);

// Returns the users for CONFIG REWRITE without an aclfile. The result is valid while the context's
// catalog lives.
WantedUsers users_to_write(const acl::UserList& users, const acl::RuleContext& context,
                           Bytes requirepass);

}  // namespace cobnut
