// The program: reads its command line, then prints what was asked for or runs the server.
#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "base/text.h"
#include "base/thread.h"
#include "base/version.h"
#include "cli/archive_commands.h"
#include "cli/check/check_redis.h"
#include "cli/into/restore_into.h"
#include "cli/trial/try_cluster.h"
#include "cli/trial/try_failover.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "commands/server/command_docs.h"
#include "config/flags.h"
#include "config/implied.h"
#include "config/manual.h"
#include "config/option_table.h"
#include "config/reference.h"
#include "main/config_trial.h"
#include "main/cpu_lists.h"
#include "main/login_warnings.h"
#include "main/own_entry.h"
#include "main/preflight.h"
#include "main/process_title.h"
#include "main/run_server.h"
#include "memory/memory_limit.h"
#include "metrics/metric_reference.h"
#include "persist/aof/reader/log_report.h"
#include "server_state/user_sources.h"
#include "store/check/all_stores.h"

namespace cobnut {
namespace {

int print(const std::string& text) {
  const bool written = fwrite(text.data(), 1, text.size(), stdout) == text.size();
  return written && fflush(stdout) == 0 ? 0 : 1;
}

CommandTable& commands() {
  static CommandTable table(command_families());
  return table;
}

Status rename_command(Bytes from, Bytes to) { return commands().rename(from, to); }

int refuse_configuration(const std::string& problems) {
  fprintf(stderr, "cobnut: cannot start with this configuration:\n%s\n", problems.c_str());
  return 1;
}

void note_warnings_of_users(CommandLine& line, const acl::UserList& users) {
  for (std::string& warning : warnings_about_rules(users, catalog_of(commands())))
    line.notes.push_back(std::move(warning));
  const acl::User& user = *users.find(acl::kDefaultUser)->second;
  if (!line.options.aclfile.empty() && users.size() == 1 && user.is_on() && !user.needs_password())
    line.notes.emplace_back("the aclfile defines no user with a password: anyone can log in");
  for (std::string& warning : warnings_about_logins(line.options, users))
    line.notes.push_back(std::move(warning));
}

// A store that is away does not stop the server, so that is only a note. After a problem, stdout
// has nothing but SQL.
int check_configuration(CommandLine& line) {
  const PreflightReport obstacles = run_preflight_checks(line.options);
  if (!obstacles.certain.empty()) return refuse_configuration(join(obstacles.certain, "\n"));
  for (const std::string& obstacle : obstacles.of_this_user)
    line.notes.push_back(obstacle + ". For a full check, run it as the owner of dir");
  for (const std::string& warning : obstacles.warnings) line.notes.push_back(warning);
  const store::StoresVerdict stores = store::check_all_stores(line.options);
  const bool has_script = !stores.problems.empty() && !stores.scripts.empty();
  const char* const comment = has_script ? "-- " : "";  // a terminal shows both streams as one
  for (const std::string& warning : stores.warnings)
    fprintf(stderr, "%scobnut: warning: %s\n", comment, warning.c_str());
  for (const std::string& problem : stores.problems)
    fprintf(stderr, "%scobnut: %s\n", comment, problem.c_str());
  if (has_script) print(stores.scripts);
  if (!stores.problems.empty()) return 1;
  line.notes.insert(line.notes.end(), stores.notes.begin(), stores.notes.end());
  line.options.found = obstacles.in_directory;
  imply_options(line.options);
  for (const ImpliedOption& implied : implied_options(line.options))
    line.notes.push_back("implied: " + implied.line() + ", because " + std::string(implied.reason));
  return print(join(line.notes, "\n") + (line.notes.empty() ? "" : "\n") +
               "the configuration is good\n");
}

// Fails if the script may be incomplete, because a map has a problem that it does not mend.
int print_sql(const CommandLine& line) {
  const store::StoresSetup setup = store::find_stores_setup(line.options);
  for (const std::string& problem : setup.problems)
    fprintf(stderr, "-- cobnut: %s\n", problem.c_str());  // a terminal shows both streams as one
  const int status = print(setup.scripts);
  return setup.problems.empty() ? status : 1;
}

int run(std::span<const char* const> arguments) {
  Result<CommandLine> line = parse_command_line(arguments, rename_command);
  if (!line.ok() && cli::check::is_asked_for(arguments))
    return cli::check::report_failure(line.error());
  if (!line.ok()) return refuse_configuration(line.error());
  Result<acl::UserList> users = configured_users(commands(), line->options, line->users);
  if (!users.ok()) return refuse_configuration(users.error());
  note_warnings_of_users(*line, *users);
  apply_cpu_lists(line->options, line->notes);
  if (const auto warning = check_maxmemory(line->options.maxmemory, read_memory_limit()))
    line->notes.push_back(warning->text());
  switch (line->action) {
    case CommandLine::Action::kHelp:
      return print(help_text());
    case CommandLine::Action::kHelpAll:
      return print(help_text_all());
    case CommandLine::Action::kVersion:
      return print("cobnut " + std::string(kCobnutVersion) + " (as Redis " + redis_version() +
                   ")\n");
    case CommandLine::Action::kCheckConfig:
      if (const Status found = find_own_entry(line->options, *users); !found.ok())
        return refuse_configuration(printable(found.error()));
      return check_configuration(*line);
    case CommandLine::Action::kPrintSql:
      return print_sql(*line);
    case CommandLine::Action::kTryConfig:
      return try_config(*line, [&](const CommandLine& trial) {
        return run_server(trial, commands(), std::move(*users));
      });
    case CommandLine::Action::kTryCluster:
      return line->trial.is_group() ? cli::try_failover(line->trial)
                                    : cli::try_cluster(line->trial);
    case CommandLine::Action::kCheckRedis:
      return cli::check::run_check_redis(*line, commands());
    case CommandLine::Action::kCheckLog:
      return aof::check_log(line->path, stdout) ? 0 : 1;
    case CommandLine::Action::kDumpLog:
      return aof::dump_log(line->path, stdout) ? 0 : 1;
    case CommandLine::Action::kListArchive:
      return run_list_archive(*line);
    case CommandLine::Action::kVerifyArchive:
      return run_verify_archive(*line);
    case CommandLine::Action::kRestore:
      return line->restore.into.empty() ? run_restore(*line) : cli::into::run_restore_into(*line);
    case CommandLine::Action::kPrintManPage:
      return print(manual_page());
    case CommandLine::Action::kPrintCompletion:
      return print(bash_completion());
    case CommandLine::Action::kPrintWithoutEffect:
      return print(options_without_effect());
    case CommandLine::Action::kPrintReferenceConfig:
      return print(reference_toml());
    case CommandLine::Action::kPrintCommandTable:
      return print(command_table_markdown());
    case CommandLine::Action::kPrintOptionTables:
      return print(option_tables_markdown());
    case CommandLine::Action::kPrintMetricTables:
      return print(metric_tables_markdown());
    case CommandLine::Action::kPrintCommandSyntax:
      return print(command_syntax_lines());
    case CommandLine::Action::kRun:
      break;
  }
  disown_file_of_other_server(*line);
  return run_server(*line, commands(), std::move(*users));
}

}  // namespace
}  // namespace cobnut

int main(int argc, char** argv) {
  const std::span<char* const> given(argv + 1, static_cast<size_t>(argc > 0 ? argc - 1 : 0));
  const std::vector<std::string> texts(given.begin(), given.end());
  cobnut::hide_secret_arguments(given);
  std::vector<const char*> arguments;
  arguments.reserve(texts.size());
  for (const std::string& text : texts) arguments.push_back(text.c_str());
  return cobnut::run_with_enough_stack([&] { return cobnut::run(arguments); });
}
