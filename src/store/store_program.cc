#include "store/store_program.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "resp/request_encoder.h"

namespace cobnut::store {
namespace {

constexpr int kListenFd = 3;

Error system_error(const std::string& what, int error = errno) {
  return Error{what + ": " + strerror(error)};
}

void close_descriptor(int& descriptor) {
  if (descriptor >= 0) close(std::exchange(descriptor, -1));
}

// REQUIRES: the path fits.
sockaddr_un address_of(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return address;
}

std::string path_of_descriptor(int descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor);
}

// Binds the socket in a new private directory, and removes both names again. Returns a descriptor
// through which this process can still connect.
Result<int> listen_without_name(int socket) {
  const char* const temporary = getenv("TMPDIR");
  std::string folder;
  for (const char* parent : {temporary != nullptr ? temporary : "/tmp", ".", "/dev/shm"}) {
    folder = std::string(parent) + "/.cobnut-store-XXXXXX";
    if (mkdtemp(folder.data()) != nullptr) break;
  }
  const int opened = open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (opened < 0) return system_error("cannot make a directory for the socket of cobnut-store");
  const std::string path = path_of_descriptor(opened) + "/socket";
  const sockaddr_un address = address_of(path);
  const bool listens =
      bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      listen(socket, SOMAXCONN) == 0;
  const int file = listens ? open(path.c_str(), O_PATH | O_CLOEXEC) : -1;
  const Error error = system_error("cannot make the socket of cobnut-store");
  unlink(path.c_str());
  close(opened);
  rmdir(folder.c_str());
  return file >= 0 ? Result<int>(file) : error;
}

std::string settings_of(const StoreSource& source) {
  const Bytes read_only = source.write == StoreWrite::kNone ? "yes" : "no";
  const Bytes words[] = {"address",   source.address,  "password-file", source.password_file,
                         "ca-file",   source.ca_file,  "table",         source.table,
                         "columns",   source.columns,  "load",          source.load_sql,
                         "save",      source.save_sql, "delete",        source.delete_sql,
                         "read-only", read_only};
  return encode_request(words);
}

struct Child {
  pid_t pid;
  int settings;  // the end of its stdin
};

// It has a process group of its own, so that Ctrl-C does not end it before the outbox is drained.
// `passed` becomes its descriptor `as`.
Result<Child> spawn_program(const StoreSource& source, std::vector<std::string> words, int passed,
                            int as) {
  std::error_code ignored;
  const std::string path =
      std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("cobnut-store");
  words.insert(words.begin(), {path, source.kind, "--settings-from-stdin"});
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return system_error("cannot make a pipe for cobnut-store");
  const std::string settings = settings_of(source);  // at most 8 texts of 4 KiB: the pipe has room
  int error = write(ends[1], settings.data(), settings.size()) < 0 ? errno : 0;

  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[0], STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, passed, as);
  posix_spawn_file_actions_addclosefrom_np(&actions, std::max(as, STDERR_FILENO) + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
  pid_t pid = 0;
  if (error == 0)
    error = posix_spawn(&pid, path.c_str(), &actions, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[0]);
  if (error == 0) return Child{pid, ends[1]};
  close(ends[1]);
  return system_error("cannot start " + path, error);
}

std::string end_of(int status) {
  return WIFSIGNALED(status)
             ? "cobnut-store has ended by signal " + std::to_string(WTERMSIG(status))
             : "cobnut-store has ended with status " + std::to_string(WEXITSTATUS(status));
}

}  // namespace

int64_t back_off_ms(uint32_t failures) {
  return failures == 0 ? 0 : std::min<int64_t>(int64_t{100} << std::min(failures - 1, 9u), 30'000);
}

StoreProgram::~StoreProgram() {
  const MutexLock lock(mutex_);
  close_all();
  if (child_ == 0) return;
  kill(child_, SIGKILL);  // it keeps no state, and a driver may hang
  waitpid(child_, nullptr, 0);
}

void StoreProgram::close_all() {
  close_descriptor(socket_file_);
  close_descriptor(settings_);
}

Status StoreProgram::start() {
  const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (listener < 0) return system_error("cannot make the socket of cobnut-store");
  Result<int> file = listen_without_name(listener);
  if (file.ok()) socket_file_ = *file;
  Result<Child> child =
      file.ok()
          ? spawn_program(source_, {"--listen-fd", std::to_string(kListenFd)}, listener, kListenFd)
          : Error{file.error()};
  close(listener);
  if (!child.ok()) return Error{child.error()};
  child_ = child->pid;
  settings_ = child->settings;
  return Ok{};
}

Status StoreProgram::keep_running() {
  int status = 0;
  if (child_ != 0 && waitpid(child_, &status, WNOHANG) == 0) return Ok{};
  if (std::exchange(child_, 0) != 0) {
    last_end_ = end_of(status);
    log::warning("store", "%s, and is started again", last_end_.c_str());
  }
  close_all();
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < started_ms_ + back_off_ms(starts_)) return Error{last_end_};
  starts_++;
  started_ms_ = now_ms;
  Status started = start();
  if (!started.ok()) last_end_ = started.error();
  return started;
}

void StoreProgram::note_answer() {
  const MutexLock lock(mutex_);
  starts_ = 0;
}

Result<int> StoreProgram::connect() {
  const MutexLock lock(mutex_);
  std::string path(source_.socket_path());
  const std::string shown = path.empty() ? "cobnut-store" : path;
  if (path.empty()) {
    if (Status runs = keep_running(); !runs.ok()) return Error{runs.error()};
    path = path_of_descriptor(socket_file_);
  }
  const int link = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const sockaddr_un address = address_of(path);
  if (link >= 0 &&
      ::connect(link, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return link;
  const Error error = system_error("cannot connect to " + shown);
  if (link >= 0) close(link);
  return error;
}

StoreCheck check_store(const StoreSource& source) {
  using enum StoreCheck::Is;
  if (!source.socket_path().empty()) {
    Result<int> link = StoreProgram(source).connect();
    if (link.ok()) close(*link);
    return link.ok() ? StoreCheck{kGood} : StoreCheck{kAway, link.error()};
  }
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return {kWrong, system_error("cannot make a pipe").message};
  Result<Child> child = spawn_program(source, {"--check"}, ends[1], STDERR_FILENO);
  close(ends[1]);
  std::string cause;
  char piece[512];
  for (ssize_t got = 0; child.ok() && (got = read(ends[0], piece, sizeof piece)) > 0;)
    cause.append(piece, static_cast<size_t>(got));
  close(ends[0]);
  if (!child.ok()) return {kWrong, child.error()};
  int status = 0;
  waitpid(child->pid, &status, 0);
  close(child->settings);
  if (cause.ends_with('\n')) cause.pop_back();
  if (status == 0) return {kGood};
  return {WIFEXITED(status) && WEXITSTATUS(status) == 2 ? kAway : kWrong,
          cause.empty() ? end_of(status) : cause};
}

}  // namespace cobnut::store
