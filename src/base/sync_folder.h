// Brings to disk which files a directory has, as fsync() does for what is in a file.
#pragma once

#include <string>

namespace cobnut {

// 0 or errno. Some file systems cannot do it for directories, and are taken at their word.
int sync_directory(int directory);
int sync_directory(const std::string& path);

}  // namespace cobnut
