// Shows where the current value of each setting comes from. The caller must be an event loop or
// hold an OptionsReadGuard, so that CONFIG SET cannot free the options while they are read (I21).
#pragma once

#include <string>
#include <vector>

#include "config/settings.h"
#include "server_state/server.h"

namespace cobnut {

struct SettingOrigin {
  SettingName name;
  std::string value;  // Secrets are hidden. An absent user or map has "(none)".
  // "cobnut.toml:12", "stdin:1", "flag", "implied", "kept", "shared" or "runtime"
  std::string origin;
  std::string problem;  // why a saved value or a config file edit is not applied, or empty
};

// Lists the settings that differ from their defaults or have a pending config file edit. It omits
// what `viewer` may not see, such as the users if `viewer` may not run ACL LIST.
// REQUIRES: server.settings.keeper is set.
std::vector<SettingOrigin> origins_of_settings(Server& server, const acl::User& viewer);

// Returns the content of settings.kept as the lines of a redis.conf, with secrets included.
// REQUIRES: server.settings.keeper is set.
std::string kept_settings_as_file(const Server& server);

}  // namespace cobnut
