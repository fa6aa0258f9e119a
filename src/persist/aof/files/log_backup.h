// BACKUP: a copy of the AOF that takes no room and no time, by hard links to its files. It is
// a complete log: a server whose directory `log` is a copy of it starts with what the log held.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/result.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/log_newest.h"

namespace cobnut::aof {

// Links the files into the directory backups/NAME beside that of the log.
// It appears when all of it is on disk. REQUIRES: nobody writes to these files any more, or deletes
// them meanwhile.
Status link_backup(const LogDirectory& directory, std::span<const FileName> files,
                   const NewestFile& newest, const std::string& name);

// Each backup has a mark, by which a start knows that its log is a backup. The start then sets the
// outbox aside, which may be older than the rows. In a cluster it trusts no record of slots, and a
// mirror inherits no age. With an archive, the server does not count as its owner at once.
bool has_snapshot_mark(const std::string& directory);
Status add_snapshot_mark(const std::string& directory);
void remove_snapshot_mark(const std::string& directory);

// A restore from an archive builds the log under this name. While it exists, no server starts.
constexpr char kRestoringName[] = "log.restoring";
Status check_no_restore(const std::string& dir);

// Whether a backup may share this file. Then it must not be cut, and deleting it frees nothing.
bool is_shared_file(const std::string& path);

}  // namespace cobnut::aof
