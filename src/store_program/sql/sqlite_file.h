// Which file the address of a SQLite store means. Loads and the stream of changes must agree on it.
#pragma once

#include <sqlite3.h>

#include <filesystem>
#include <string>

#include "store_program/settings.h"

namespace cobnut::store_program {

// With a directory in front, no name is special: neither :memory: nor file:name.
inline std::string sqlite_path(const Settings& settings) {
  return (settings.address.starts_with('/') ? "" : "./") + settings.address;
}

// Whether the address no longer leads to the open file. SQLite alone misses a changed symlink.
inline bool is_replaced(sqlite3* database, const Settings& settings) {
  int has_moved = 0;
  sqlite3_file_control(database, "main", SQLITE_FCNTL_HAS_MOVED, &has_moved);
  const char* opened = sqlite3_db_filename(database, "main");
  std::error_code ignored;
  return has_moved || !opened || !std::filesystem::equivalent(settings.address, opened, ignored);
}

}  // namespace cobnut::store_program
