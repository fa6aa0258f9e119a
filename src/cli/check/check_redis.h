// `cobnut --check-redis URL` reports whether a running Redis or Valkey can move to Cobnut:
//
//   URL --> Source, with a Node for each server --> the check_*() functions --> Report
//
// It only reads. A dump file has only keys and indexes to check.
#pragma once

#include <span>
#include <string>

#include "command_api/table.h"
#include "config/flags.h"

namespace cobnut::cli::check {

// Returns the exit status: 0, or 1 if the report has an obstacle, or 2 if the check has failed.
int run_check_redis(const CommandLine& line, const CommandTable& commands);

// Wrong flags must end with the status 2 too, so that no script takes them for an obstacle.
bool is_asked_for(std::span<const char* const> arguments);
int report_failure(const std::string& cause);  // Returns that status.

}  // namespace cobnut::cli::check
