// A restore that was killed, or has lost its bucket, leaves its files in log.restoring. The next
// one keeps those that are whole files of its own base with sound checksums, and so resumes.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "archive/format/objects.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

using BaseFile = std::pair<aof::FileName, ArchivedFile>;

// A restored file has this salt if it holds just this file of a base. The last file of a base gets
// a random one, since the stream continues it.
uint64_t salt_of_whole(const ArchivedFile& file);

// Deletes all other files, and returns the files that the directory then lacks, in the order in
// which a restore must write them. The base's newest N.log is always the last of them.
// REQUIRES: the base has such a file.
std::vector<BaseFile> keep_whole_files(const aof::LogDirectory& directory, const Base& base);

// Deletes all that a restore has written. The lock file stays, to keep other restores out.
void remove_unfinished(const aof::LogDirectory& directory);

}  // namespace cobnut::archive
