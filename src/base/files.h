// Small tools for files and paths. Any thread.
#pragma once

#include <sys/types.h>

#include <cstdio>
#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

// The absolute path of the working directory. Empty: errno says why it is not known.
std::string current_directory();
std::string parent_of(const std::string& path);
std::string first_word_in(const std::string& path);  // empty: there is no such file

// These read to the end, also from a pipe. They return 0 or an errno, which is EFBIG for more than
// `bytes_max`.
[[nodiscard]] int read_whole_file(FILE* file, size_t bytes_max, std::string& content);
[[nodiscard]] int read_whole_file(const std::string& path, size_t bytes_max, std::string& content);

// Opens a file in this directory for reading and writing. It has no name, and is gone when nobody
// has it open any more. -1: errno says why there is none.
int open_unnamed_file(const std::string& directory);
// It leaves an existing file as it is, and needs no block of the disk. Returns 0 or an errno.
int create_empty_file(const std::string& path);
bool write_all(int file, Bytes bytes);  // false: errno says why

// ---- Durability. The functions that return an int return 0 or an errno.

int sync_file(const std::string& path);
// Makes the entries of a directory durable. It succeeds on a file system that cannot do that.
int sync_directory(int directory);
int sync_directory(const std::string& path);
// Syncs the directory that holds `path`. It succeeds if this process may not read that directory.
int sync_parent(const std::string& path);

// Gives a small file new content, so that a crash leaves either all of the old or all of the new.
// The new content is durable once the directory has been synced. `directory` may be AT_FDCWD.
int replace_file(int directory, const std::string& name, Bytes content);
// This form lets the caller name the temporary file, and write and sync it in `fill`.
int replace_file(int directory, const std::string& name, const std::string& temporary, mode_t mode,
                 const std::function<int(int file)>& fill);
int replace_file_durably(const std::string& path, Bytes content);  // It syncs the directory too.
// Renames a file that has been synced, and then syncs the directory of its new name.
Status rename_durably(const std::string& from, const std::string& to);

}  // namespace cobnut
