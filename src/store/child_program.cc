#include "store/child_program.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "base/own_program.h"
#include "io/child_descriptors.h"
#include "resp/request_encoder.h"

namespace cobnut::store {
namespace {

constexpr int kListenFd = 3;
constexpr size_t kToldLineBytesMax = 4096;

}  // namespace

std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix) {
  const Bytes read_only = source.write == StoreWrite::kNone ? "yes" : "no";
  const Bytes follows = source.follows ? "yes" : "";
  const Bytes zone = source.sql_time_zone == SqlTimeZone::kDatabase ? "database" : "";
  const std::string timeout = to_text(std::max(timeout_ms, kDriverLeastMs));
  const Bytes argv[] = {"address",       source.address,
                        "password-file", source.password_file,
                        "ca-file",       source.ca_file,
                        "headers",       source.headers,
                        "table",         source.table,
                        "columns",       source.columns,
                        "load",          source.load_sql,
                        "save",          source.save_sql,
                        "delete",        source.delete_sql,
                        "read-only",     read_only,
                        "key-prefix",    key_prefix,
                        "timeout-ms",    timeout,
                        "follow",        follows,
                        "follow-tables", source.follow_tables,
                        "sql-time-zone", zone};
  return {std::begin(argv), std::end(argv)};
}

std::string settings_of(const StoreSource& source, int64_t timeout_ms, Bytes key_prefix) {
  const std::vector<std::string> words = setting_words(source, timeout_ms, key_prefix);
  return encode_request(std::vector<Bytes>(words.begin(), words.end()));
}

Error system_error(const std::string& what, int error) {
  return Error{what + ": " + strerror(error)};
}

Result<pid_t> spawn_with_arguments(std::vector<std::string> argv, int input, int told,
                                   int listener) {
  signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, waitpid never learns how a child has ended
  Result<std::string> server = own_program_path();
  if (!server) return Error{"cannot start cobnut-store: " + server.error()};
  const std::string path = std::filesystem::path(*server).replace_filename("cobnut-store");
  argv.insert(argv.begin(), path);
  std::vector<char*> arguments;
  arguments.reserve(argv.size() + 1);
  for (std::string& arg : argv) arguments.push_back(arg.data());
  arguments.push_back(nullptr);

  ChildDescriptors descriptors;
  int error = descriptors.pass(input, STDIN_FILENO);
  if (error == 0) error = descriptors.pass(told, STDERR_FILENO);
  if (error == 0 && listener >= 0) error = descriptors.pass(listener, kListenFd);
  descriptors.close_from((listener >= 0 ? kListenFd : STDERR_FILENO) + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
  pid_t pid = 0;
  if (error == 0)
    error = posix_spawn(&pid, path.c_str(), descriptors.actions(), &attributes, arguments.data(),
                        environ);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return system_error("cannot start " + path, error);
  return pid;
}

Result<ChildProcess> spawn_program(const std::string& kind, Bytes settings, int told,
                                   int listener) {
  std::vector<std::string> argv = {kind, "--settings-from-stdin", "--report"};
  if (listener >= 0) argv = {kind, "--many-maps", "--listen-fd", to_text(kListenFd)};
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return system_error("cannot make a pipe for cobnut-store");
  // These are at most 11 texts of 4 KiB, so the pipe has room.
  Result<pid_t> pid = write(ends[1], settings.data(), settings.size()) < 0
                          ? system_error("cannot pass the settings to cobnut-store")
                          : spawn_with_arguments(std::move(argv), ends[0], told, listener);
  close(ends[0]);
  if (pid) return ChildProcess{*pid, ends[1]};
  close(ends[1]);
  return Error{pid.error()};
}

std::string end_of(int status) {
  return WIFSIGNALED(status)
             ? "cobnut-store has ended by signal " + std::to_string(WTERMSIG(status))
             : "cobnut-store has ended with status " + std::to_string(WEXITSTATUS(status));
}

void read_lines(int pipe, const std::function<void(const std::string&)>& take) {
  std::string line;
  char piece[512];
  for (ssize_t got = 0;
       (got = read(pipe, piece, sizeof piece)) > 0 || (got < 0 && errno == EINTR);) {
    for (ssize_t i = 0; i < got; i++) {
      if (piece[i] != '\n') line += piece[i];
      if (piece[i] == '\n' || line.size() == kToldLineBytesMax) take(std::exchange(line, {}));
    }
  }
  if (!line.empty()) take(line);
  close(pipe);
}

}  // namespace cobnut::store
