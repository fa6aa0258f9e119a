// A backup is a directory with a whole log (persist/aof/files/log_backup.h). These functions let
// --list-archive and --restore take one in place of an archive.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/reader/listing.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

// Returns the directory of the log, if `path` is such a directory or a server's `dir`.
std::optional<std::string> backup_at(const std::string& path);

Result<Listing> list_backup(const std::string& backup);

// Copies the log, and cuts the copy at the point that `until` names, unless that is empty. Returns
// the Unix time whose data the copy holds.
Result<int64_t> copy_backup(const std::string& backup, const aof::LogDirectory& copy,
                            const std::string& until, int64_t now_ms);

}  // namespace cobnut::archive
