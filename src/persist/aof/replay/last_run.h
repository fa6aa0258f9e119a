// Tells whether the last run in `dir` has ended with the AOF on. A start needs that if appendonly
// is not written: it must neither pass over the only copy of the keys, nor load an outdated one.
//
// Each start, and each CONFIG SET that turns the AOF on, notes "on" or "off" in the lock file of
// the log. Turning it off leaves a mark of its own (off_mark.h). A log without a note is judged by
// the times of the files.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut::aof {

// Whether `dir` has a log of Cobnut, and not just some directory of that name.
bool has_log_in(const std::string& dir);
bool was_log_left_on(const Options& options);

// Does nothing without a log. The note "off" is also left out while another server uses the log.
void note_log_use(const std::string& dir, bool is_on);
// Replaces the content of an existing lock file, which keeps its lock. After a failure it is empty.
void note_in_lock_file(const std::string& path, Bytes word);

// Renames a log that was not left on, so that a new one can begin and nothing is deleted.
Status move_outdated_log_away(const std::string& dir);

}  // namespace cobnut::aof
