// Small tools for files and paths. Any thread.
#pragma once

#include <string>

#include "base/bytes.h"

namespace cobnut {

// The absolute path of the working directory. Empty: errno says why it is not known.
std::string current_directory();
std::string parent_of(const std::string& path);
std::string first_word_in(const std::string& path);  // empty: there is no such file

// Opens a file in this directory for reading and writing. It has no name, and is gone when nobody
// has it open any more. -1: errno says why there is none.
int open_unnamed_file(const std::string& directory);
bool write_all(int file, Bytes bytes);  // false: errno says why

// Makes the entries of a directory durable. Returns 0 or an errno. It succeeds on a file system
// that cannot sync directories.
int sync_directory(int directory);
int sync_directory(const std::string& path);

}  // namespace cobnut
