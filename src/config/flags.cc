#include "config/flags.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/files.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/action_flags.h"
#include "config/config_file.h"
#include "config/console_address.h"
#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

using Action = CommandLine::Action;

constexpr ActionFlag kActions[] = {
    {"--help", Action::kHelp, "The common options; --help all lists every one."},
    {"-h", Action::kHelp, {}},
    {"--version", Action::kVersion, "The version."},
    {"-v", Action::kVersion, {}},
    {"--check-config", Action::kCheckConfig,
     "Report errors, options without effect and implied options, and exit."},
    {"--try-config", Action::kTryConfig,
     "Run a configuration file on port 7000, apart from the server that uses it."},
    {"--print-sql", Action::kPrintSql,
     "Print the SQL that the databases of the maps need, and exit."},
    {"--try-failover", Action::kTryCluster,
     "A failover group of three servers on this machine, until Ctrl-C."},
    {"--try-cluster", Action::kTryCluster,
     "With a number: a cluster of this many masters on this machine, until Ctrl-C."},
    {"--replicas", Action::kTryCluster, "With --try-cluster: this many replicas for each master."},
    {"--check-redis", Action::kCheckRedis,
     "With redis://host:port or a dump file: report whether it can move to Cobnut."},
    {"--master-name", Action::kCheckRedis, "With --check-redis and a Sentinel: the master."},
    {"--sample", Action::kCheckRedis, "With --check-redis: read so many keys; default 10000."},
    {"--full-scan", Action::kCheckRedis, "With --check-redis: look at every key."},
    {"--json", Action::kCheckRedis, "With --check-redis: print the report as JSON."},
    {"--print-config", Action::kCheckRedis,
     "With --check-redis: print only a configuration file for Cobnut."},
    {"--print-indexes", Action::kCheckRedis,
     "With --check-redis: print only the commands that create the indexes."},
    {"--check-log", Action::kCheckLog,
     "With a directory: check its append-only log (AOF), without changing it."},
    {"--dump-log", Action::kDumpLog, "With a file of an AOF: print its records as text."},
    {"--list-archive", Action::kListArchive,
     "With the URL of an archive: print the times that can be restored."},
    {"--verify-archive", Action::kVerifyArchive,
     "With the URL of an archive: read every object, and report any damage."},
    {"--restore", Action::kRestore,
     "With the URL of an archive, or a backup: restore it into --dir, and exit."},
    {"--until", Action::kRestore,
     "With --restore: \"2027-01-05 14:02:10\", \"10m ago\", or a listed flush."},
    {"--history", Action::kRestore, "With --restore: the history, if several fit."},
    {"--shard", Action::kRestore, "With --restore: the index or id of a cluster's shard."},
    {"--exact", Action::kRestore, {}},  // the default
    {"--inexact", Action::kRestore,
     "With --restore: accept an earlier point, or one at which keys were moving."},
    {"--as", Action::kRestore, "With --restore: copy or successor, of the original server."},
    {"--into", Action::kRestore,
     "With --restore: add the missing keys to the running redis://host:port."},
    {"--match", Action::kRestore, "With --into: only the keys that match this glob."},
    {"--db", Action::kRestore, "With --into: only the keys of this database."},
    {"--replace", Action::kRestore, "With --into: also overwrite keys that exist."},
    {"--keep-expired", Action::kRestore, "With --into: restore keys that have expired since, too."},
    {"--rate", Action::kRestore,
     "Keys a second of --into, or commands of --check-redis; default 20000."},
    {"--tls-host-name", Action::kRestore,
     "With rediss://: the name in the certificate, if it is not the URL's."},
    {"--dry-run", Action::kRestore, "With --into: count the keys by prefix, and change nothing."},
    {"--print-reference-config", Action::kPrintReferenceConfig,
     "Every option with its default, as a TOML file."},
    {"--print-command-table", Action::kPrintCommandTable, {}},
    {"--print-man-page", Action::kPrintManPage, {}},
    {"--print-bash-completion", Action::kPrintCompletion, {}},
    {"--print-options-without-effect", Action::kPrintWithoutEffect, {}},
    {"--print-option-tables", Action::kPrintOptionTables, {}},
    {"--print-metric-tables", Action::kPrintMetricTables, {}},
    {"--print-command-syntax", Action::kPrintCommandSyntax, {}},
};

bool reads_archive(Action action) {
  return action == Action::kListArchive || action == Action::kVerifyArchive ||
         action == Action::kRestore;
}

constexpr Bytes kFlagsWithoutValue[] = {
    "--try-failover", "--exact",     "--inexact", "--replace",      "--keep-expired",
    "--dry-run",      "--full-scan", "--json",    "--print-config", "--print-indexes"};

// The flags of trials, archives and --check-redis are sorted like options, since most of them have
// values.
std::optional<Action> action_of(Bytes arg) {
  for (const ActionFlag& row : kActions) {
    const bool is_like_option = row.action == Action::kTryCluster ||
                                row.action == Action::kCheckRedis || reads_archive(row.action);
    if (row.flag == arg && !is_like_option) return row.action;
  }
  return std::nullopt;
}

// Sorts the arguments as redis-server 7 does: what follows `--name` is its value even if it begins
// with dashes; more values end at the next flag; `"--name value"` may be one argument, and the
// dashes of the first flag may be missing. `--name=value` and flags before the file are ours.
class ArgvParser {
 public:
  std::optional<Action> action;
  std::string file;
  bool from_stdin = false;
  std::vector<Flag> flags;
  std::vector<std::string> problems;

  void sort(std::span<const char* const> argv) {
    for (size_t i = 0; i < argv.size(); i++) {
      const bool last = i + 1 == argv.size();
      take(argv[i], last, !last && Bytes(argv[i + 1]).starts_with("--"));
    }
  }

 private:
  bool value_follows_ = false;  // the last argument was a bare --name
  bool help_ = false;           // the last argument asked for help
  bool open_ = false;           // the last flag takes more values

  void take(Bytes arg, bool last, bool flag_follows) {
    const bool after_help = std::exchange(help_, false);
    if (arg == "-" && last) {
      from_stdin = true;
    } else if (after_help && arg == "all") {
      action = Action::kHelpAll;
    } else if (value_follows_) {
      value_follows_ = false;
      open_ = true;
      flags.back().values.emplace_back(arg);
    } else if (const auto asked = action_of(arg)) {
      if (!action || *asked == Action::kHelp) action = asked;
      help_ = *asked == Action::kHelp;
      open_ = false;
    } else if (std::ranges::count(kFlagsWithoutValue, arg) > 0) {
      flags.push_back({std::string(arg.substr(2)), {}});
      open_ = false;
    } else if (arg.starts_with("--")) {
      begin_flag(arg.substr(2), last || flag_follows);
    } else if (open_) {
      flags.back().values.emplace_back(arg);
    } else {
      take_bare(arg, last || flag_follows);
    }
  }

  void begin_flag(Bytes arg, bool no_value_follows) {
    const size_t end = arg.find_first_of(" \t=");
    flags.push_back({std::string(arg.substr(0, end)), {}});
    if (end == Bytes::npos) {
      // Redis: a bare --save is --save "".
      const bool empty_save = no_value_follows && equal_ignore_case(arg, "save");
      if (empty_save) flags.back().values.emplace_back();
      value_follows_ = !empty_save;
      open_ = empty_save;
    } else if (arg[end] == '=') {
      open_ = false;
      flags.back().values.emplace_back(arg.substr(end + 1));
    } else {
      open_ = true;
      auto values = split_quoted(arg.substr(end));
      if (values) {
        flags.back().values = std::move(*values);
      } else {
        problems.push_back("--" + std::string(arg) + ": the quotes do not balance");
        flags.pop_back();
        open_ = false;
      }
    }
  }

  void take_bare(Bytes arg, bool no_value_follows) {
    if (arg == "-") {
      from_stdin = true;
    } else if (file.empty() && !arg.empty() && arg[0] != '-') {
      file = arg;
    } else if (flags.empty() && find_option(arg) != nullptr) {
      begin_flag(arg, no_value_follows);
    } else if (arg.empty()) {
      problems.emplace_back("the name of the configuration file is empty");
    } else if (arg[0] == '-') {
      problems.push_back("'" + std::string(arg) +
                         "' is not an option: options begin with two dashes");
    } else {
      problems.push_back("'" + std::string(arg) + "': there is a configuration file already, " +
                         file);
    }
  }
};

// The AOF is the directory `log` in dir. The log file is opened first, and would take its name.
void check_log_name(ConfigLoader& loader) {
  const Options& options = loader.options;
  if (!options.appendonly) return;
  const std::filesystem::path dir = loader.path(options.dir.empty() ? "." : options.dir);
  const std::filesystem::path log = (dir / "log").lexically_normal();
  struct stat about {};
  if (!options.logfile.empty() && (dir / options.logfile).lexically_normal() == log) {
    loader.refuse("logfile", kLogNameTaken);
  } else if (stat(log.c_str(), &about) == 0 && !S_ISDIR(about.st_mode)) {
    loader.refuse("appendonly", kLogNameTaken);
  }
}

void check_whole(ConfigLoader& loader, Action action) {
  loader.finish();
  if (reads_archive(action)) return;
  const Options& options = loader.options;
  if (options.port == 0 && options.tls_port == 0 && options.unixsocket.empty() &&
      !loader.doubts.has_option({"tls-port", "unixsocket"})) {
    loader.refuse("port", "there is no unixsocket either: nobody could connect");
  }
  check_log_name(loader);
  struct stat about {};
  if (options.dir.empty()) return;
  const bool found = stat(loader.path(options.dir).c_str(), &about) == 0;
  if (!found || !S_ISDIR(about.st_mode)) {
    loader.refuse("dir", found ? "is not a directory" : strerror(errno));
  }
}

// With these options the nodes of a trial would get in each other's way, or could not be reached.
constexpr Bytes kNotInTrials[] = {"aclfile",
                                  "bind",
                                  "cluster-announce-*",
                                  "cluster-config-file",
                                  "cluster-enabled",
                                  "cluster-port",
                                  "daemonize",
                                  "include",
                                  "logfile",
                                  "pidfile",
                                  "rename-command",
                                  "replicaof",
                                  "slaveof",
                                  "tls-*",
                                  "unixsocket",
                                  "user",
                                  "failover-peers",
                                  "failover-vote-only",
                                  "master-port",
                                  "sentinel-port"};

bool asks_for_group(const Flag& flag) { return flag.name == "try-failover"; }

bool asks_for_trial(const Flag& flag) {
  return asks_for_group(flag) || flag.name == "try-cluster" || flag.name == "replicas";
}

int64_t number_of(const Flag& flag, int64_t least, int64_t most, ConfigLoader& loader) {
  const std::string text = join(flag.values, " ");
  const std::optional<int64_t> number = parse_int(text);
  if (number && *number >= least && *number <= most) return *number;
  loader.problems.push_back(formatted("--{}{}{}: must be a whole number from {} to {}", flag.name,
                                      text.empty() ? "" : " ", text, least, most));
  return least;
}

// `mode` is "--try-cluster" or "--try-failover".
void read_trial_flag(const Flag& flag, const std::string& mode, ClusterTrial& trial,
                     ConfigLoader& loader) {
  constexpr int64_t kFirstPortMax =
      UINT16_MAX - ClusterTrial::kBusPortAbove - ClusterTrial::kNodesMax;
  const std::string name = to_lower(flag.name);
  const bool is_cluster = mode == "--try-cluster";
  if (name == "try-failover") {
    if (!flag.values.empty()) loader.problems.emplace_back("--try-failover takes no value");
  } else if (name == "try-cluster" && is_cluster) {
    trial.masters = number_of(flag, 1, ClusterTrial::kNodesMax, loader);
  } else if (name == "replicas" && is_cluster) {
    trial.replicas = number_of(flag, 0, ClusterTrial::kNodesMax - 1, loader);
  } else if (name == "port") {
    trial.first_port = number_of(flag, 1, kFirstPortMax, loader);
  } else if (name == "dir") {
    trial.dir = flag.values.size() == 1 ? flag.values[0] : "";
    if (trial.dir.empty()) loader.problems.emplace_back("--dir: needs one directory");
  } else if (asks_for_trial(flag) || std::ranges::any_of(kNotInTrials, [&](Bytes pattern) {
               return glob_match(pattern, name);
             })) {
    loader.problems.push_back("--" + name + " cannot be used with " + mode);
  } else {
    read_arguments(flag.name, flag.values, Setting::Syntax::kFlag, "", loader);
    trial.node_args.push_back("--" + flag.name);
    trial.node_args.insert(trial.node_args.end(), flag.values.begin(), flag.values.end());
  }
}

void read_trial_http_ports(ClusterTrial& trial, ConfigLoader& loader) {
  const int64_t first = loader.options.http_port, last = first + trial.nodes() - 1;
  if (first == 0) return;
  trial.first_http_port = first;
  trial.http_bind = loader.options.http_bind;
  trial.console_ip = console_ip(loader.options);
  const auto overlaps = [&](int64_t other, int64_t count) {
    return other <= last && first < other + count;
  };
  const std::string needed =
      formatted("--http-port: the nodes need the ports {} to {}", first, last);
  if (last > UINT16_MAX) loader.problems.push_back(needed + ", and the highest port is 65535");
  if (overlaps(trial.first_port, trial.client_ports()) ||
      overlaps(trial.first_port + ClusterTrial::kBusPortAbove, trial.nodes()))
    loader.problems.push_back(needed + ", which overlap their client or bus ports");
}

void plan_trial_group(ClusterTrial& trial, const Options& options) {
  trial.masters = 1;
  trial.replicas = 2;
  std::vector<std::string> peers;
  for (int64_t port = trial.first_port; port < trial.first_port + trial.nodes(); port++)
    peers.push_back("127.0.0.1:" + to_text(port));
  trial.failover_peers = join(peers, " ");
  trial.master_name = options.sentinel_master_name;
}

Result<CommandLine> parse_trial(const ArgvParser& sorted) {
  CommandLine line;
  line.action = sorted.action.value_or(Action::kTryCluster);
  ConfigLoader loader;
  loader.problems = sorted.problems;
  const bool is_group = std::ranges::any_of(sorted.flags, asks_for_group);
  const std::string mode = is_group ? "--try-failover" : "--try-cluster";
  if (!sorted.file.empty() || sorted.from_stdin)
    loader.problems.push_back(mode + " takes flags, and no configuration file");
  // Nodes with a directory have the AOF.
  const bool has_dir = std::ranges::contains(sorted.flags, "dir", &Flag::name);
  loader.set(*find_option("appendonly"), has_dir ? "yes" : "no", {});
  for (const Flag& flag : sorted.flags) read_trial_flag(flag, mode, line.trial, loader);
  if (is_group) plan_trial_group(line.trial, loader.options);
  if (line.trial.masters == 0) loader.problems.emplace_back("--replicas needs --try-cluster");
  if (line.trial.nodes() > ClusterTrial::kNodesMax) {
    loader.problems.push_back(
        formatted("--try-cluster starts at most {} nodes, and these would be {}",
                  ClusterTrial::kNodesMax, line.trial.nodes()));
  }
  read_trial_http_ports(line.trial, loader);
  line.trial.password = loader.options.requirepass;
  loader.options.cluster_enabled = !is_group;  // These two are as on each node.
  loader.options.failover_peers = line.trial.failover_peers;
  loader.finish();
  if (!loader.problems.empty()) return Error{loader.problem_text()};
  return line;
}

// No problem repeats a bare argument, which may be a URL with a password.
Result<CommandLine> parse_check(ArgvParser sorted) {
  CommandLine line;
  line.action = Action::kCheckRedis;
  ConfigLoader loader;
  if (sorted.action || sorted.from_stdin || !sorted.file.empty() || !sorted.problems.empty())
    loader.problems.emplace_back("--check-redis takes one URL or dump file, and its own flags");
  take_check_flags(sorted.flags, line, loader.problems);
  for (const Flag& flag : sorted.flags)
    read_arguments(flag.name, flag.values, Setting::Syntax::kFlag, "", loader);
  if (!loader.problems.empty()) return Error{loader.problem_text()};
  line.options = std::move(loader.options);
  return line;
}

Result<CommandLine> read_configuration(CommandLine line, ArgvParser sorted, RenameCommand rename) {
  ConfigLoader loader;
  loader.directory = line.launch.directory;
  loader.rename_command = std::move(rename);
  loader.problems = std::move(sorted.problems);
  take_archive_flags(sorted.flags, line, loader);
  line.source.directory = loader.directory;
  if (!sorted.file.empty()) {
    line.source.path = loader.path(sorted.file);
    read_config_file(sorted.file, loader);
  }
  line.file_options = loader.options_with_defaults();
  line.file_users = loader.users;
  if (sorted.from_stdin) read_config_stdin(line.launch.stdin_text, loader);
  for (const Flag& flag : sorted.flags)
    read_arguments(flag.name, flag.values, Setting::Syntax::kFlag, "", loader);
  check_whole(loader, line.action);
  for (const std::string& note : loader.notes) line.notes.push_back(printable(note));
  if (!loader.problems.empty()) {
    const bool all = line.action == Action::kCheckConfig && !line.notes.empty();
    return Error{loader.problem_text() + (all ? "\n" + join(line.notes, "\n") : "")};
  }
  line.options = std::move(loader.options);
  line.users = std::move(loader.users);
  line.places = std::move(loader.places);
  line.renames = std::move(loader.renames);
  return line;
}

}  // namespace

std::span<const ActionFlag> action_flags() { return kActions; }

Result<CommandLine> parse_command_line(std::span<const char* const> argv, RenameCommand rename) {
  ArgvParser sorted;
  sorted.sort(argv);
  CommandLine line;
  line.action = sorted.action.value_or(Action::kRun);
  line.path = sorted.file;
  if (line.action == Action::kCheckLog && line.path.empty())
    return Error{"--check-log: needs the AOF directory"};
  if (line.action == Action::kDumpLog && line.path.empty())
    return Error{"--dump-log: needs an AOF file"};
  if (line.action != Action::kRun && line.action != Action::kCheckConfig &&
      line.action != Action::kPrintSql && line.action != Action::kTryConfig)
    return line;
  if (std::ranges::count(sorted.flags, "check-redis", &Flag::name) > 0)
    return parse_check(std::move(sorted));
  if (std::ranges::any_of(sorted.flags, asks_for_trial)) return parse_trial(sorted);
  line.launch = {{argv.begin(), argv.end()}, current_directory()};
  return read_configuration(std::move(line), std::move(sorted), std::move(rename));
}

// The server has changed into `dir`, so the file needs its absolute name.
Result<CommandLine> parse_again(const Launch& launch, RenameCommand rename) {
  std::vector<const char*> argv;
  argv.reserve(launch.arguments.size());
  for (const std::string& argument : launch.arguments) argv.push_back(argument.c_str());
  ArgvParser sorted;
  sorted.sort(argv);
  if (!sorted.file.empty()) {
    sorted.file = std::filesystem::path(launch.directory) / sorted.file;
    struct stat about {};
    if (stat(sorted.file.c_str(), &about) == 0 && !S_ISREG(about.st_mode))
      return Error{printable(sorted.file) + " is no regular file, so it cannot be read again"};
  }
  return read_configuration({.launch = launch}, std::move(sorted), std::move(rename));
}

}  // namespace cobnut
