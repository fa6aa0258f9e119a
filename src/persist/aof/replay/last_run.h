// Tells whether the last run in `dir` has ended with the AOF on. A start needs that if appendonly
// is not written: it must neither pass over the only copy of the keys, nor load an outdated one.
//
// Each start, and each CONFIG SET that turns the AOF on, leaves one of two empty files in the log's
// directory: "used" or "unused". Turning the AOF off leaves a mark of its own (off_mark.h). A log
// without these is judged by the times of the files.
#pragma once

#include <string>

#include "base/result.h"
#include "config/options.h"

namespace cobnut::aof {

// Whether `dir` has a log of Cobnut, and not just some directory of that name.
bool has_log_in(const std::string& dir);
bool is_log_locked(const std::string& dir);  // by a running server
bool was_log_left_on(const Options& options);

// Does nothing without a log. Nor does a run without the AOF mark the log of a running server.
void note_log_use(const std::string& dir, bool is_on);

// Renames a log that was not left on, so that a new one can begin and nothing is deleted.
Status move_outdated_log_away(const std::string& dir);

}  // namespace cobnut::aof
