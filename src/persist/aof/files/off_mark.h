// What CONFIG SET appendonly no leaves in the directory of the AOF: the file "off". From then on
// the keys change without the log, so a dump.rdb that is written later has newer ones. A start
// reads that dump.rdb instead of the log.
//
//   1. The mark is written when the log has all that was changed before.
//   2. It names the last file of the log. If a start would read a later file too, then the mark is
//      old, and means nothing.
//   3. It goes when the log is written on, or when a new log holds all keys.
//
// The mark tells one dump.rdb from another by what is in it, and not by a time, so a copy of the
// data directory means the same.
#pragma once

#include <cstdint>
#include <string>

#include "config/options.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::aof {

struct OffMark {
  uint32_t last = 0;  // number of the log's last file; 0: there is no mark
  std::string dump;   // fingerprint_of() the dump.rdb of that moment
};

// Two files differ in it, unless they have the same content and were saved in the same second.
// Empty: there is no such file.
std::string fingerprint_of(const std::string& dump);

OffMark read_off_mark(const std::string& directory);
// Both wait until the change is on disk, and return 0 or errno.
int write_off_mark(const LogDirectory& directory, const OffMark& mark);
int remove_off_mark(const LogDirectory& directory);

// Whether the log that a start would read has been turned off.
bool is_turned_off(const std::string& directory);
// Whether dump.rdb was written after the log that a start would read had been turned off.
bool is_dump_newer(const Options& options, const std::string& directory);

}  // namespace cobnut::aof
