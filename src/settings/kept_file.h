// The file of kept settings in `dir`. Only its owner may read it, since it holds passwords.
#pragma once

#include <functional>
#include <string>

#include "config/kept_settings.h"

namespace cobnut {

std::string kept_file_of(const Options& options);

// A missing file has no settings. The error says how to start without the file.
Result<KeptSettings> read_kept_file(const std::string& path);

// Replaces the file durably. It calls `before_rename` when the new content is on the disk. If that
// fails, the file stays as it was, and its error is returned. Any other error is a reply's text.
Status write_kept_file(const std::string& path, const KeptSettings& kept,
                       const std::function<Status()>& before_rename = nullptr);

}  // namespace cobnut
