#include "main/config_trial.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/trial/trial.h"

namespace cobnut {
namespace {

namespace fs = std::filesystem;

// They override the file, and the user's flags override them.
constexpr const char* kTrialFlags[] = {
    // addresses
    "--port=7000", "--bind=127.0.0.1", "--unixsocket=", "--tls-port=0", "--http-port=0",
    // the process and its files
    "--daemonize=no", "--supervised=no", "--pidfile=", "--logfile=", "--syslog-enabled=no",
    "--archive-url=",
    // Even with the user's --replicaof, Sentinel must neither promote nor announce the trial.
    "--replicaof=no one", "--replica-priority=0", "--replica-announced=no",
    "--replica-announce-ip=", "--replica-announce-port=0", "--tls-replication=no",
    "--min-replicas-to-write=0",
    // clusters and failover groups
    "--cluster-enabled=no", "--cluster-config-file=nodes.conf",
    "--cluster-seeds=", "--tls-cluster=no", "--failover-peers=", "--failover-vote-only=no",
    "--master-port=0", "--sentinel-port=0", "--backup-count=0", "--async-backup-count=0",
    "--min-backup-count=-1"};

fs::path directory_of(const Options& options, const CommandLine& line) {
  return fs::path(line.launch.directory) / options.dir;
}

bool uses_dir_of_file(const CommandLine& line) {
  std::error_code ignored;
  return fs::equivalent(directory_of(line.options, line), directory_of(line.file_options, line),
                        ignored);
}

// ACL SAVE writes the aclfile, so the trial gets a copy.
Result<std::vector<std::string>> trial_arguments(const CommandLine& line, const fs::path& dir) {
  std::vector<std::string> arguments(std::begin(kTrialFlags), std::end(kTrialFlags));
  arguments.push_back("--dir=" + dir.string());
  if (!line.options.aclfile.empty()) {
    const fs::path original = directory_of(line.options, line) / line.options.aclfile;
    const fs::path copy = dir / "users.acl";
    if (std::error_code error; !fs::copy_file(original, copy, error))
      return Error{"cannot copy " + original.string() + ": " + error.message()};
    arguments.push_back("--aclfile=" + copy.string());
  }
  arguments.insert(arguments.end(), line.launch.arguments.begin(), line.launch.arguments.end());
  return arguments;
}

Result<CommandLine> trial_of(const CommandLine& line, const fs::path& dir) {
  if (line.source.path.empty()) return Error{"it needs a configuration file"};
  const auto has_store = [](const MapDefinition& map) { return !map.store.kind.empty(); };
  if (std::ranges::any_of(line.options.maps, has_store))
    return Error{"a map has a store, which the trial would share with production"};
  Result<std::vector<std::string>> arguments = trial_arguments(line, dir);
  RETURN_IF_ERROR(arguments);
  // The commands are renamed already.
  Result<CommandLine> trial =
      parse_again({*arguments, line.launch.directory, line.launch.stdin_text}, nullptr);
  RETURN_IF_ERROR(trial);
  if (!line.file_options.dir.empty() && uses_dir_of_file(*trial))
    return Error{"--dir is the directory of the file's own server"};
  trial->source.path.clear();
  trial->renames = line.renames;
  trial->notes = line.notes;
  return trial;
}

int refuse(const std::string& cause) {
  fprintf(stderr, "cobnut: --try-config: %s\n", cause.c_str());
  return 1;
}

// The socket is bound and never listens, so it takes the port from nobody.
bool is_listened_on(int64_t port) {
  const Descriptor probe(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int yes = 1;
  setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  return bind(probe.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 &&
         errno == EADDRINUSE;
}

}  // namespace

int try_config(const CommandLine& line, const std::function<int(const CommandLine&)>& run) {
  Result<fs::path> dir = cli::make_trial_directory();
  if (!dir.ok()) return refuse(dir.error());
  Result<CommandLine> trial = trial_of(line, *dir);
  const int status = trial.ok() ? run(*trial) : refuse(trial.error());
  std::error_code ignored;
  fs::remove_all(*dir, ignored);
  return status;
}

void disown_file_of_other_server(CommandLine& line) {
  const Options& file = line.file_options;
  const int64_t port = file.port != 0 ? file.port : file.tls_port;
  const bool has_other_port = port != line.options.port && port != line.options.tls_port;
  if (file.dir.empty() || uses_dir_of_file(line) || !has_other_port || !is_listened_on(port))
    return;
  line.notes.push_back(
      formatted("{} describes the server that runs on port {}, so this one will neither rewrite "
                "nor reload it. For a trial, use --try-config",
                printable(line.source.path), port));
  line.source.path.clear();
}

}  // namespace cobnut
