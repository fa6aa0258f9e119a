// Whether the options of the archive are well formed, and fit the other options. Any thread.
#pragma once

#include <string>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

struct ConfigLoader;

// These are checks of rows, like those of option_checks.h. Paths must be absolute, because the
// server changes into `dir` and other uses of its configuration do not.
std::string check_archive_url(std::string& text);
std::string check_archive_endpoint(std::string& text);
std::string check_archive_region(std::string& text);
std::string check_archive_kms_key(std::string& text);
std::string check_absolute_path(std::string& text);

// Whether a URL has a user or a query, either of which may hold a key. A path has none.
bool url_may_hold_credentials(Bytes url);

// CONFIG SET changes only some of these options, but CONFIG RELOAD changes all of them.
inline bool is_archive_option(Bytes name) { return name.starts_with("archive-"); }

// A server does not start like this. A member that only votes needs no AOF, so that it can share
// the configuration of its group.
bool archive_lacks_aof(const Options& options);

// Adds the problems and the notes of a whole configuration.
void check_archive_options(ConfigLoader& loader);

}  // namespace cobnut
