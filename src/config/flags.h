// The command line: `cobnut [FILE] [--NAME VALUE ...] [-]`, the file in TOML or in redis.conf's
// syntax, `-` for a file on stdin. Flags go before stdin, stdin before the file, the file before
// the defaults.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/config_loader.h"
#include "config/options.h"
#include "config/rewrite.h"

namespace cobnut {

// What `--try-cluster` or `--try-failover` asks for. The nodes listen on consecutive ports, the
// masters first. In a failover group the master-ports follow, and then the sentinel-ports.
struct ClusterTrial {
  static constexpr int64_t kNodesMax = 100;
  static constexpr int64_t kBusPortAbove = 10000;  // a node's bus port, above its client port

  int64_t masters = 0;
  int64_t replicas = 0;  // number of replicas per master
  int64_t first_port = 7001;
  std::string dir;                     // if empty, the nodes keep no data
  std::vector<std::string> node_args;  // the other flags, which each node gets
  int64_t first_http_port = 0;         // 0 means that the nodes have no HTTP port
  std::vector<std::string> http_bind;
  std::string console_ip;      // see console_address.h
  std::string password;        // requirepass, with which the nodes also log in to each other
  std::string failover_peers;  // It is set exactly for --try-failover.
  std::string master_name;     // sentinel-master-name

  bool is_group() const { return !failover_peers.empty(); }
  int64_t nodes() const { return masters * (1 + replicas); }
  int64_t client_ports() const { return nodes() * (is_group() ? 3 : 1); }
};

// The flags of --restore. A text is empty if its flag was not given.
struct RestoreFlags {
  std::string until, history, shard;
  bool is_inexact = false;
  std::string as;  // "copy" or "successor"

  std::string into, match;
  std::optional<int64_t> db;
  int64_t rate = 20'000;  // keys a second
  bool replaces = false, is_dry = false, keeps_expired = false;
};

// The flags of --check-redis.
struct CheckFlags {
  enum class Output : uint8_t { kText, kJson, kConfig, kIndexes };

  std::string source;       // a URL, or the path of a dump file
  std::string master_name;  // It chooses among the masters of a Sentinel.
  Output output = Output::kText;
  int64_t sample = 10'000;  // keys of all masters together
  bool is_full_scan = false;
  int64_t rate = 20'000;  // commands a second

  bool is_file() const { return source.find("://") == std::string::npos; }
};

// How the program was started. That suffices to read its configuration again.
struct Launch {
  std::vector<std::string> arguments;
  std::string directory;  // the working directory then
  std::optional<std::string> stdin_text;
};

struct CommandLine {
  enum class Action : uint8_t {
    kRun,
    kHelp,                  // --help, -h: print help_text(): the common options
    kHelpAll,               // --help all: print help_text_all()
    kVersion,               // --version, -v
    kCheckConfig,           // --check-config: it is good, or parse_command_line had failed
    kPrintSql,              // --print-sql: what the databases of the maps lack
    kTryConfig,             // --try-config FILE
    kTryCluster,            // --try-cluster N, --try-failover
    kCheckLog,              // --check-log DIR
    kDumpLog,               // --dump-log FILE
    kListArchive,           // --list-archive URL
    kVerifyArchive,         // --verify-archive URL
    kRestore,               // --restore URL
    kCheckRedis,            // --check-redis URL
    kPrintReferenceConfig,  // --print-reference-config: print reference_toml()
    kPrintCommandTable,     // --print-command-table: for docs/reference/commands.md
    kPrintManPage,          // --print-man-page
    kPrintCompletion,       // --print-bash-completion
    kPrintWithoutEffect,    // --print-options-without-effect: for docs/reference/options.md
    kPrintOptionTables,     // --print-option-tables: for the same page
    kPrintMetricTables,     // --print-metric-tables: for docs/reference/metrics.md
    kPrintCommandSyntax,    // --print-command-syntax: for docs/reference/own-commands.md
  };
  Action action = Action::kRun;
  std::string path;  // the argument of --check-log or --dump-log
  RestoreFlags restore;
  CheckFlags check;
  std::string tls_host_name;  // --tls-host-name, for --into and --check-redis
  ClusterTrial trial;         // the settings for --try-cluster and --try-failover
  Options options;
  std::vector<UserSetting> users;
  ConfigSource source;  // the file, and where the program was started
  Launch launch;
  // These two are as in ConfigLoader.
  std::map<SettingName, std::string> places;
  std::vector<std::string> renames;
  // What the files say without standard input and flags.
  Options file_options;
  std::vector<UserSetting> file_users;
  // Printable warnings about settings that may not do what their writer thinks.
  std::vector<std::string> notes;
};

// `argv`: argv without the program's name. `rename`: what rename-command does. The error has one
// line per problem, and with --check-config one per note.
Result<CommandLine> parse_command_line(std::span<const char* const> argv,
                                       RenameCommand rename = nullptr);
// Reads the files of a running server anew.
Result<CommandLine> parse_again(const Launch& launch, RenameCommand rename);

struct ActionFlag {
  Bytes flag;
  CommandLine::Action action;
  Bytes doc;  // empty: not in --help
};
std::span<const ActionFlag> action_flags();

}  // namespace cobnut
