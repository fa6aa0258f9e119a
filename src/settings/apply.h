// Applies changed options, maps and users to the running server. Each error is the text of a reply.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "config/settings.h"
#include "server_state/server.h"

namespace cobnut {

// Whether a thread must hold all shard locks to change this option.
bool concerns_shards(const Option& option);

// Tells change_options() which parts of the server to update.
struct ChangeScope {
  bool has_shards = false;     // The caller holds all shard locks, which a map change needs.
  bool has_process = true;     // Also update process-wide state, through Server::apply.
  bool sets_password = true;   // A new requirepass replaces the passwords of `default`.
  Effects* effects = nullptr;  // If set, logs and replicates a change of a map's backing store.
};
// Lets `edit` change a copy of the options, and then applies that copy. After an error nothing has
// changed. REQUIRES: the caller runs on an event loop.
Status change_options(Server& server, const ChangeScope& scope,
                      const std::function<Status(Options&)>& edit);

// A copy of the options and ACL users, on which a change is tried before it is applied.
struct SettingsDraft {
  Options options;
  acl::UserList users;

  // Makes these changes in the draft, and runs the checks that need no running server.
  Status take(const SettingValues& changes, const acl::RuleContext& context);
};

// Applies all of `changes` or none. The client `asking_id` gets its reply even if its user is
// deleted. REQUIRES: the calling thread is not an event loop, and holds no shard lock.
Status put_into_force(Server& server, const SettingValues& changes, uint64_t asking_id = 0);

// Applies as many of `changes` as possible, and returns the errors of the others. So an invalid
// option cannot block the revocation of a password.
using SettingErrors = std::map<SettingName, std::string>;
SettingErrors apply_most(const SettingValues& changes,
                         const std::function<Status(const SettingValues&)>& apply);

// Strips the leading code, such as "ERR", from an error reply, for use in another message.
std::string cause_in_reply(const std::string& error);

}  // namespace cobnut
