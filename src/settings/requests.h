// Commands like CONFIG SET call these functions to reach the thread that saves and shares settings
// (SettingsKeeper). REQUIRES: the caller runs on its client's event loop.
#pragma once

#include <functional>

#include "executor/deferred/deferred_reply.h"
#include "settings/keeper.h"

namespace cobnut {

// Whether keep-settings is on, so that changes of settings are saved to disk.
inline bool keeps_settings(const Server& server) {
  return server.settings.keeper != nullptr && server.settings.keeper->keeps();
}

// Whether a failover group shares this server's settings. A command that changes a user, a map or a
// shared option then takes no shard, and calls share_change(). Otherwise it makes the change
// itself, and calls keep_in_force().
inline bool shares_settings(const Server& server) {
  return keeps_settings(server) && server.cluster.group != nullptr;
}

// Saves the settings that this command has put into force, if the server keeps any. The reply
// waits for that, also that of EXEC.
void keep_in_force(Context& cx, const std::set<SettingName>& names);

// defer_to_keeper() runs `job` on the thread of SettingsKeeper, while the client waits. The job
// returns a function that writes the reply.
using SettingsJob =
    std::function<Result<DeferredReply::Write>(SettingsKeeper&, const SettingsAsker&)>;
void defer_to_keeper(Context& cx, Args args, SettingsJob job);

// Lets the keeper's thread apply a change of settings, save it, and send it to the group.
// Afterwards `then` writes the reply, which by default is OK. REQUIRES: keeps_settings()
void share_change(Context& cx, Args args, SettingsKeeper::Edit edit,
                  DeferredReply::Write then = {});

// Applies ACL LOAD to `draft`, given the users `loaded` from the aclfile. It merges in the file's
// edits, and deletes the users that the file lacks. REQUIRES: keeps_settings()
Result<std::set<SettingName>> take_loaded_users(Server& server, const acl::UserList& loaded,
                                                SettingsDraft& draft);

// Call it after a command like CONFIG REWRITE or ACL SAVE. Values in the config files or aclfile
// that match the running `options` and `users` then no longer count as edits still to be applied.
void note_files_in_force(Server& server, const Options& options, const acl::UserList& users);

// Answers a REPLCONF request by which another member of the failover group fetches, checks or sends
// settings (sharing.h). REQUIRES: the first argument begins with kSettingsRequest.
void answer_member(Context& cx, Args args);

}  // namespace cobnut
