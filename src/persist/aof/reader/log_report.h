// What operators see of the AOF: `cobnut --check-log DIR` and `cobnut --dump-log FILE`. Both
// only read, and may do so while a server writes.
#pragma once

#include <cstdio>
#include <string>

namespace cobnut::aof {

// Reports what a start would find in this directory, or in the directory `log` below it, and what
// the values of log-corrupt would leave out. False: it would not start.
bool check_log(const std::string& directory, FILE* out);

// Prints every frame of a file, and its records, one a line. Arguments are in quotes, and shown up
// to kShownBytes. False: some of it is damaged.
bool dump_log(const std::string& path, FILE* out);
constexpr size_t kShownBytes = 256;

}  // namespace cobnut::aof
