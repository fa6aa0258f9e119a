// Which file the address of a SQLite store means. Loads and the stream of changes must agree on it.
//
// It also keeps that file from the WAL of the file that it has replaced. SQLite finds a WAL by its
// name alone, and our open connections keep the old one from being removed. Any thread.
#pragma once

#include <sqlite3.h>

#include <string>

#include "store_program/driver.h"

namespace cobnut::store_program {

std::string sqlite_path(const Settings& settings);
// Whether the address no longer leads to the open file.
bool is_replaced(sqlite3* database, const Settings& settings);

// Remembers which WAL belongs to the connection's file. Call it after each read until it returns
// true, because the file may get a WAL later.
bool note_wal(sqlite3* database);

// Call it before a connection's first statement. If the WAL at its path belongs to an earlier file,
// it is renamed. That fails if another program has used the two together.
MaybeFailure set_aside_old_wal(sqlite3* database);

}  // namespace cobnut::store_program
