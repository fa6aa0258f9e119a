// What operators see of the data log: `cobnut --check-log DIR` and `cobnut --dump-log FILE`. Both
// only read, and may do so while a server writes.
#pragma once

#include <cstdio>
#include <string>

namespace cobnut::data_log {

// What a start would find in this folder, or in the folder `log` below it, and what the values of
// log-corrupt would leave out. False: it would not start.
bool check_log(const std::string& folder, FILE* out);

// Every frame of a file, and its records, one a line. Words are in quotes, and shown up to
// kShownBytes. False: some of it is damaged.
bool dump_log(const std::string& path, FILE* out);
constexpr size_t kShownBytes = 256;

}  // namespace cobnut::data_log
