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
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/config_file.h"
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
     "Read the file and the flags, say what is wrong and what has no effect, do not start."},
    {"--try-cluster", Action::kTryCluster,
     "With a number: a cluster of so many masters on this machine, until Ctrl-C."},
    {"--replicas", Action::kTryCluster, "With --try-cluster: so many replicas for each master."},
    {"--check-log", Action::kCheckLog,
     "With a folder: what a start would find in its data log. Changes nothing."},
    {"--dump-log", Action::kDumpLog, "With a file of a data log: all that it holds, as text."},
    {"--print-reference-config", Action::kPrintReferenceConfig,
     "Every option with its default, as a TOML file."},
    {"--print-command-table", Action::kPrintCommandTable, {}},
    {"--print-man-page", Action::kPrintManPage, {}},
    {"--print-bash-completion", Action::kPrintCompletion, {}},
    {"--print-options-without-effect", Action::kPrintWithoutEffect, {}},
};

// The flags of kTryCluster have values, so they are sorted like options.
std::optional<Action> action_of(Bytes word) {
  for (const ActionFlag& row : kActions) {
    if (row.flag == word && row.action != Action::kTryCluster) return row.action;
  }
  return std::nullopt;
}

struct Flag {
  std::string name;  // without its dashes
  std::vector<std::string> values;
};

// Sorts the words as redis-server 7 does: what follows `--name` is its value even if it begins with
// dashes; more values end at the next flag; `"--name value"` may be one word, and the dashes of the
// first flag may be missing. `--name=value` and flags before the file are ours.
class WordSorter {
 public:
  std::optional<Action> action;
  std::string file;
  bool from_stdin = false;
  std::vector<Flag> flags;
  std::vector<std::string> problems;

  void sort(std::span<const char* const> words) {
    for (size_t i = 0; i < words.size(); i++) {
      const bool last = i + 1 == words.size();
      take(words[i], last, !last && Bytes(words[i + 1]).starts_with("--"));
    }
  }

 private:
  bool value_follows_ = false;  // the last word was a bare --name
  bool help_ = false;           // the last word asked for help
  bool open_ = false;           // the last flag takes more values

  void take(Bytes word, bool last, bool flag_follows) {
    const bool after_help = std::exchange(help_, false);
    if (word == "-" && last) {
      from_stdin = true;
    } else if (after_help && word == "all") {
      action = Action::kHelpAll;
    } else if (value_follows_) {
      value_follows_ = false;
      open_ = true;
      flags.back().values.emplace_back(word);
    } else if (const auto asked = action_of(word)) {
      if (!action || *asked == Action::kHelp) action = asked;
      help_ = *asked == Action::kHelp;
      open_ = false;
    } else if (word.starts_with("--")) {
      begin_flag(word.substr(2), last || flag_follows);
    } else if (open_) {
      flags.back().values.emplace_back(word);
    } else {
      take_bare(word, last || flag_follows);
    }
  }

  void begin_flag(Bytes word, bool no_value_follows) {
    const size_t end = word.find_first_of(" \t=");
    flags.push_back({std::string(word.substr(0, end)), {}});
    if (end == Bytes::npos) {
      // Redis: a bare --save is --save "".
      const bool empty_save = no_value_follows && equal_ignore_case(word, "save");
      if (empty_save) flags.back().values.emplace_back();
      value_follows_ = !empty_save;
      open_ = empty_save;
    } else if (word[end] == '=') {
      open_ = false;
      flags.back().values.emplace_back(word.substr(end + 1));
    } else {
      open_ = true;
      auto values = split_quoted(word.substr(end));
      if (values) {
        flags.back().values = std::move(*values);
      } else {
        problems.push_back("--" + std::string(word) + ": the quotes do not balance");
        flags.pop_back();
        open_ = false;
      }
    }
  }

  void take_bare(Bytes word, bool no_value_follows) {
    if (word == "-") {
      from_stdin = true;
    } else if (file.empty() && !word.empty() && word[0] != '-') {
      file = word;
    } else if (flags.empty() && find_option(word) != nullptr) {
      begin_flag(word, no_value_follows);
    } else if (word.empty()) {
      problems.emplace_back("the name of the configuration file is empty");
    } else if (word[0] == '-') {
      problems.push_back("'" + std::string(word) + "' is no option: they begin with two dashes");
    } else {
      problems.push_back("'" + std::string(word) + "': there is a configuration file already, " +
                         file);
    }
  }
};

// The data log is the folder `log` in dir. The log file is opened first, and would take its name.
void check_log_name(ConfigReading& reading) {
  const Options& options = reading.options;
  if (!options.appendonly) return;
  const std::filesystem::path dir = reading.path(options.dir.empty() ? "." : options.dir);
  const std::filesystem::path log = (dir / "log").lexically_normal();
  struct stat about {};
  if (!options.logfile.empty() && (dir / options.logfile).lexically_normal() == log) {
    reading.refuse("logfile", kLogNameTaken);
  } else if (stat(log.c_str(), &about) == 0 && !S_ISDIR(about.st_mode)) {
    reading.refuse("appendonly", kLogNameTaken);
  }
}

void check_whole(ConfigReading& reading) {
  reading.finish();
  const Options& options = reading.options;
  if (options.port == 0 && options.tls_port == 0 && options.unixsocket.empty()) {
    reading.refuse("port", "there is no unixsocket either: nobody could connect");
  }
  check_log_name(reading);
  struct stat about {};
  if (options.dir.empty()) return;
  const bool found = stat(reading.path(options.dir).c_str(), &about) == 0;
  if (!found || !S_ISDIR(about.st_mode)) {
    reading.refuse("dir", found ? "is no folder" : strerror(errno));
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
                                  "requirepass",
                                  "slaveof",
                                  "tls-*",
                                  "unixsocket",
                                  "user"};

int64_t number_of(const Flag& flag, int64_t least, int64_t most, ConfigReading& reading) {
  const std::string text = join(flag.values, " ");
  const std::optional<int64_t> number = parse_int(text);
  if (number && *number >= least && *number <= most) return *number;
  reading.problems.push_back("--" + flag.name + (text.empty() ? "" : " ") + text +
                             ": must be a whole number from " + to_text(least) + " to " +
                             to_text(most));
  return least;
}

void read_trial_flag(const Flag& flag, ClusterTrial& trial, ConfigReading& reading) {
  constexpr int64_t kFirstPortMax =
      UINT16_MAX - ClusterTrial::kBusPortAbove - ClusterTrial::kNodesMax;
  const std::string name = to_lower(flag.name);
  if (name == "try-cluster") {
    trial.masters = number_of(flag, 1, ClusterTrial::kNodesMax, reading);
  } else if (name == "replicas") {
    trial.replicas = number_of(flag, 0, ClusterTrial::kNodesMax - 1, reading);
  } else if (name == "port") {
    trial.first_port = number_of(flag, 1, kFirstPortMax, reading);
  } else if (name == "dir") {
    trial.dir = flag.values.size() == 1 ? flag.values[0] : "";
    if (trial.dir.empty()) reading.problems.emplace_back("--dir: name one folder after it");
  } else if (std::ranges::any_of(kNotInTrials,
                                 [&](Bytes pattern) { return glob_match(pattern, name); })) {
    reading.problems.push_back("--" + name + " does not go with --try-cluster");
  } else {
    read_words(flag.name, flag.values, Setting::Syntax::kFlag, "", reading);
    trial.node_words.push_back("--" + flag.name);
    trial.node_words.insert(trial.node_words.end(), flag.values.begin(), flag.values.end());
  }
}

Result<CommandLine> parse_trial(const WordSorter& sorted) {
  CommandLine line;
  line.action = sorted.action.value_or(Action::kTryCluster);
  ConfigReading reading;
  reading.problems = sorted.problems;
  if (!sorted.file.empty() || sorted.from_stdin)
    reading.problems.emplace_back("--try-cluster takes flags, and no configuration file");
  for (const Flag& flag : sorted.flags) read_trial_flag(flag, line.trial, reading);
  if (line.trial.masters == 0)
    reading.problems.emplace_back("--replicas only goes with --try-cluster");
  if (line.trial.nodes() > ClusterTrial::kNodesMax) {
    reading.problems.push_back("--try-cluster starts at most " + to_text(ClusterTrial::kNodesMax) +
                               " nodes, and these would be " + to_text(line.trial.nodes()));
  }
  reading.options.cluster_enabled = true;  // as on each node
  reading.finish();
  if (!reading.problems.empty()) return Error{reading.problem_text()};
  return line;
}

bool asks_for_trial(const Flag& flag) {
  return flag.name == "try-cluster" || flag.name == "replicas";
}

}  // namespace

std::span<const ActionFlag> action_flags() { return kActions; }

Result<CommandLine> parse_command_line(std::span<const char* const> words, RenameCommand rename) {
  WordSorter sorted;
  sorted.sort(words);
  CommandLine line;
  line.action = sorted.action.value_or(Action::kRun);
  line.path = sorted.file;
  if (line.action == Action::kCheckLog && line.path.empty())
    return Error{"--check-log: name the folder of the data log after it"};
  if (line.action == Action::kDumpLog && line.path.empty())
    return Error{"--dump-log: name a file of the data log after it"};
  if (line.action != Action::kRun && line.action != Action::kCheckConfig) return line;
  if (std::ranges::any_of(sorted.flags, asks_for_trial)) return parse_trial(sorted);
  ConfigReading reading;
  reading.folder = current_folder();
  reading.rename_command = std::move(rename);
  reading.problems = std::move(sorted.problems);
  line.source.folder = reading.folder;
  if (!sorted.file.empty()) {
    line.source.path = reading.path(sorted.file);
    read_config_file(sorted.file, reading);
  }
  if (sorted.from_stdin) read_config_stdin(reading);
  for (const Flag& flag : sorted.flags)
    read_words(flag.name, flag.values, Setting::Syntax::kFlag, "", reading);
  reading.add_redis_save();
  check_whole(reading);
  for (const std::string& note : reading.notes) line.notes.push_back(printable(note));
  if (!reading.problems.empty()) {
    const bool all = line.action == Action::kCheckConfig && !line.notes.empty();
    return Error{reading.problem_text() + (all ? "\n" + join(line.notes, "\n") : "")};
  }
  line.options = std::move(reading.options);
  line.users = std::move(reading.users);
  return line;
}

}  // namespace cobnut
