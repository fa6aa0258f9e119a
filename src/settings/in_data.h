// What the data say of the kept settings. A master writes two replica set records, which reach the
// AOF, backups, the archive, dumps and replicas:
//
//   settings        their version. Outside a group, a change of options or maps alone writes none.
//   settings-copy   "users" or "no users": whether commands have changed any. With
//                   settings-in-backups it is the text of the users, maps and shared options.
#pragma once

#include <functional>
#include <optional>

#include "config/kept_settings.h"
#include "server_state/server.h"

namespace cobnut {

// Returns true if the records are up to date afterwards. A busy shard is skipped unless `waits`.
// REQUIRES: the caller holds no shard, and is no loop.
bool write_settings_into_data(Server& server, const std::function<KeptSettings()>& kept_now,
                              bool waits);

// Returns the version of the settings in the loaded data, unless these had no changes of users.
std::optional<SettingsVersion> version_of_users_in(const Server& server);

// If `dir` has a restored AOF, and `own` has no users, this reads that AOF and returns the settings
// in it. It fails if the data were written under changed users, and do not hold them.
Result<KeptSettings> settings_of_restored_data(const Options& options, const KeptSettings& own);

}  // namespace cobnut
