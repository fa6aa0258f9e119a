// Puts changed options, maps and users into force. Each error is the text of a reply.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "config/settings.h"
#include "server_state/server.h"

namespace cobnut {

// Whether the option may only change while all shards are held.
bool concerns_shards(const Option& option);

// What a change of the options has to reach.
struct ChangeScope {
  bool has_shards = false;     // The caller holds all shards. Otherwise no map may change.
  bool has_process = true;     // Server::apply is called.
  bool sets_password = true;   // A new requirepass replaces the passwords of `default`.
  Effects* effects = nullptr;  // It records a change of stores, unless nothing is recorded.
};
// `edit` changes a copy of the options. After an error nothing has changed. REQUIRES: a loop.
Status change_options(Server& server, const ChangeScope& scope,
                      const std::function<Status(Options&)>& edit);

// The options and users as a change would leave them.
struct SettingsDraft {
  Options options;
  acl::UserList users;

  // Makes these changes, and checks the result as far as that is possible without trying it.
  Status take(const SettingValues& changes, const acl::RuleContext& context);
};

// Makes all of these changes or none. The client `asking_id` stays connected until its reply.
// REQUIRES: the thread is no loop, and holds no shard.
Status put_into_force(Server& server, const SettingValues& changes, uint64_t asking_id = 0);

// Makes as many of the changes as `apply` accepts, and returns the errors of the others. So a map
// that does not fit delays no revoked password.
using SettingErrors = std::map<SettingName, std::string>;
SettingErrors apply_most(const SettingValues& changes,
                         const std::function<Status(const SettingValues&)>& apply);

// Returns a reply's error without its code, for use in another message.
std::string cause_in_reply(const std::string& error);

}  // namespace cobnut
