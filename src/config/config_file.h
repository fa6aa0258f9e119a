// Configuration files of either syntax, and what files and flags have in common. One thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/config_loader.h"

namespace cobnut {

// TOML: a file that ends in .toml, or whose first line that says something begins with '['.
bool is_toml(const std::string& path, Bytes text);

// Reads a file into `loader`; that it cannot be read is a problem, too (`where`: who asks for it).
void read_config_file(const std::string& path, ConfigLoader& loader,
                      const std::string& where = "");  // "c.conf:3: include d.conf: "
void read_config_text(Bytes bytes, const std::string& path, ConfigLoader& loader);
// It reads standard input only if `text` is empty, and leaves it there.
void read_config_stdin(std::optional<std::string>& text, ConfigLoader& loader);
constexpr char kStdinName[] = "stdin";  // its path in messages and places

// What a line of redis.conf or a flag says: a name and its values. `place` as in Setting.
void read_arguments(const std::string& name, const std::vector<std::string>& values,
                    Setting::Syntax syntax, const std::string& place, ConfigLoader& loader);

constexpr size_t kConfigFileMax = 1 << 20;  // bytes; a file beyond is not a configuration

Result<std::string> read_small_file(const std::string& path);  // the error begins "cannot read"

}  // namespace cobnut
