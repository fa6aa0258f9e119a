// CONFIG REWRITE: the options in force go into the file that the server was started from. What the
// file says stays as it is, comments, order and spelling included, except the values that are no
// longer true; options that it does not hold are added. Any thread (one rewrites at a time).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

struct ConfigSource {
  std::string path;       // absolute; empty: no file
  std::string directory;  // absolute; what the names of included files are relative to
};

// The users that a file shall define. This directory cannot read rules, so the caller does.
struct WantedUsers {
  struct User {
    std::string rules;        // as ACL LIST shows them
    bool is_implied = false;  // it is the same without a line
  };
  std::map<std::string, User, std::less<>> users;
  // What the words of a line amount to, in the form of User::rules; empty: they are wrong.
  std::function<std::string(const std::vector<std::string>& words)> rules_of;
};

// The text of the file `source.path` so that reading it gives `options` and `users`. Without
// `users` their lines stay. The error says why that cannot be.
Result<std::string> rewritten_config(const std::string& text, const ConfigSource& source,
                                     const Options& options, const WantedUsers* users = nullptr);

// The same for the file itself: written beside it, synced, renamed over it. A missing file is
// made. On an error the file is as it was.
Status rewrite_config_file(const ConfigSource& source, const Options& options,
                           const WantedUsers* users = nullptr);

// Durably replaces a file that operators edit too. It keeps its permissions, and a link stays a
// link. REQUIRES: no other thread replaces this file.
Status replace_config_file(const std::string& name, Bytes text);

}  // namespace cobnut
