#include "main/check/check_redis.h"

#include <algorithm>
#include <csignal>
#include <cstdio>

#include "main/check/indexes.h"
#include "main/check/keys.h"
#include "main/check/report.h"
#include "main/check/source.h"

namespace cobnut::check {
namespace {

using Output = CheckFlags::Output;

Status fill_report(const CommandLine& line, const CommandTable&, Report& report) {
  const Output output = line.check.output;
  Source source;
  if (line.check.is_file()) source.dump_path = line.check.source;
  if (!source.is_file()) RETURN_IF_ERROR(connect_source(line, source, report));
  if (output == Output::kText || output == Output::kJson)
    RETURN_IF_ERROR(check_keys(source, line.check, report));
  if (output != Output::kConfig) RETURN_IF_ERROR(check_indexes(source, report));
  return Ok{};
}

// With --print-config and --print-indexes, stdout has nothing but what was asked for.
std::string output_of(Report& report, Output output) {
  if (output == Output::kText) return report.text();
  if (output == Output::kJson) return report.json();
  fputs(report.warnings().c_str(), stderr);
  return report.section(output == Output::kConfig ? "Options" : "Indexes").script();
}

}  // namespace

int run_check_redis(const CommandLine& line, const CommandTable& commands) {
  signal(SIGPIPE, SIG_IGN);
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

}  // namespace cobnut::check
