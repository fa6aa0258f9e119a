// Shows where the settings in force come from. Any thread that may read the options (I21).
#pragma once

#include <string>
#include <vector>

#include "config/settings.h"
#include "server_state/server.h"

namespace cobnut {

struct SettingOrigin {
  SettingName name;
  std::string value;    // It has no secret. It is "(none)" for a user or a map that is absent.
  std::string origin;   // "cobnut.toml:12", "stdin:1", "flag", "kept", "shared" or "runtime"
  std::string problem;  // why its kept value or its edit is not in force, or empty
};

// Returns each setting that is not a default, as far as this user may see it by other commands.
// It reads the files, to add those with an edit. REQUIRES: the server has a keeper.
std::vector<SettingOrigin> origins_of_settings(Server& server, const acl::User& viewer);

// Returns the kept settings as the lines of a redis.conf, with their secrets. REQUIRES: the same.
std::string kept_settings_as_file(const Server& server);

}  // namespace cobnut
