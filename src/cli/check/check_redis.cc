#include "cli/check/check_redis.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>

#include "base/log.h"
#include "cli/check/functions.h"
#include "cli/check/indexes.h"
#include "cli/check/keys.h"
#include "cli/check/options.h"
#include "cli/check/permissions.h"
#include "cli/check/report.h"
#include "cli/check/source.h"
#include "cli/check/usage.h"

namespace cobnut::cli::check {
namespace {

using Output = CheckFlags::Output;

// The statistics come first, before the check's own commands have added to them.
Status check_all(const CheckFlags& flags, const CommandTable& commands, Source& source,
                 Report& report) {
  if (flags.output == Output::kIndexes) return check_indexes(source, report);
  if (flags.output == Output::kConfig) return check_options(source, flags, commands, report);
  if (!source.is_file()) {
    RETURN_IF_ERROR(check_usage(source, commands, report));
    RETURN_IF_ERROR(check_functions(source, commands, report));
    RETURN_IF_ERROR(check_options(source, flags, commands, report));
  }
  RETURN_IF_ERROR(check_keys(source, flags, report));
  if (source.is_file()) RETURN_IF_ERROR(check_functions(source, commands, report));
  return check_indexes(source, report);
}

Status fill_report(const CommandLine& line, const CommandTable& commands, Report& report) {
  Source source;
  if (!line.check.is_file()) {
    RETURN_IF_ERROR(connect_source(line, source, report));
  } else if (access(line.check.source.c_str(), F_OK) == 0) {
    source.dump_path = line.check.source;
  } else {  // The argument may be a mistyped URL with a password.
    return Error{"there is no such dump file, and a URL begins with redis:// or rediss://"};
  }
  RETURN_IF_ERROR(check_all(line.check, commands, source, report));
  return advise_permissions(source, report);
}

// With --print-config and --print-indexes, stdout has nothing but what was asked for.
std::string output_of(Report& report, Output output) {
  if (output == Output::kText) return report.text();
  if (output == Output::kJson) return report.json();
  const std::string warnings = report.warnings();
  fputs((warnings + report.section("Permissions").script()).c_str(), stderr);
  return report.section(output == Output::kConfig ? "Options" : "Indexes").script();
}

}  // namespace

int run_check_redis(const CommandLine& line, const CommandTable& commands) {
  signal(SIGPIPE, SIG_IGN);
  log::set_level(log::Level::kNothing);  // A library of functions may log while it loads.
  Report report;
  if (const Status filled = fill_report(line, commands, report); !filled.ok())
    return report_failure(filled.error());
  const std::string text = output_of(report, line.check.output);
  if (fwrite(text.data(), 1, text.size(), stdout) != text.size() || fflush(stdout) != 0)
    return report_failure("cannot write the report");
  return report.count(Kind::kObstacle) > 0 ? 1 : 0;
}

bool is_asked_for(std::span<const char* const> arguments) {
  return std::ranges::any_of(arguments,
                             [](Bytes word) { return word.starts_with("--check-redis"); });
}

int report_failure(const std::string& cause) {
  fprintf(stderr, "cobnut: the check has failed: %s\n", cause.c_str());
  return 2;
}

}  // namespace cobnut::cli::check
