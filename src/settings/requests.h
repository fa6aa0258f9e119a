// How commands hand their work to SettingsKeeper. REQUIRES: the command runs on its client's loop.
#pragma once

#include <functional>

#include "executor/deferred/deferred_reply.h"
#include "settings/keeper.h"

namespace cobnut {

// Whether changes of settings go through the keeper. Their commands then need no shard.
inline bool keeps_settings(const Server& server) {
  return server.settings.keeper != nullptr && server.settings.keeper->keeps();
}

// Runs `job` on the keeper's thread, while the client waits. The job returns what writes the reply.
using SettingsJob =
    std::function<Result<DeferredReply::Write>(SettingsKeeper&, const SettingsAsker&)>;
void defer_to_keeper(Context& cx, Args args, SettingsJob job);

// Makes and keeps a change. After it `then` writes the reply, which by default is OK.
// REQUIRES: keeps_settings()
void keep_change(Context& cx, Args args, SettingsKeeper::Edit edit, DeferredReply::Write then = {});

// The edit of ACL LOAD. It applies what was edited in the aclfile, as a reload does, and deletes
// the users that the file lacks. REQUIRES: keeps_settings()
Result<std::set<SettingName>> take_loaded_users(Server& server, const acl::UserList& loaded,
                                                SettingsDraft& draft);

// Call it after a change that keep-settings would share, but that was made without that option.
void warn_of_unshared_change(const Server& server, const SettingName& name);

// Call it after the server has written a file of its configuration, or has read one.
void note_files_in_force(Server& server, const Options& options, const acl::UserList& users);

// The requests of member_link.h. REQUIRES: the first argument begins with kSettingsRequest.
void answer_member(Context& cx, Args args);

}  // namespace cobnut
