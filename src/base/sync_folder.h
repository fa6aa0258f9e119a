// Brings to disk which files a directory has, as fsync() does for what is in a file.
#pragma once

#include <string>

namespace cobnut {

// Makes the entries of a directory durable. Returns 0 or an errno. It succeeds on a file system
// that cannot sync directories.
int sync_directory(int directory);
int sync_directory(const std::string& path);

}  // namespace cobnut
