// What the command line does with an archive.
#pragma once

#include <optional>
#include <string>

#include "archive/restore.h"
#include "base/result.h"
#include "config/flags.h"

namespace cobnut {

// These three return the exit status.
int run_list_archive(const CommandLine& line);
int run_verify_archive(const CommandLine& line);
int run_restore(const CommandLine& line);

// Fails if archive-url is a path that does not exist.
Status check_archive_exists(const Options& options);
archive::RestoreRequest restore_request_of(const CommandLine& line, const std::string& dir);

// -- for --check-config
Status try_archive(const Options& options);  // It writes, reads, lists and deletes an object.
// Returns a warning if the data are a copy, or if this server has never archived while another one
// writes to its archive.
std::optional<std::string> archive_owner_warning(const Options& options);

}  // namespace cobnut
