#include "main/daemon.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "base/files.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

// A daemon's pidfile if none is configured. Redis uses /var/run/redis.pid.
constexpr char kDefaultPidfile[] = "/run/cobnut.pid";

// Where the process's number is written; the working directory may change later.
std::string pidfile_path(const Options& options, bool daemon) {
  const std::string path = options.pidfile.empty() && daemon ? kDefaultPidfile : options.pidfile;
  return path.empty() || path[0] == '/' ? path : current_directory() + "/" + path;
}

// 0: the file names no process. Anything but a regular file could block a read.
int64_t pid_in(const std::string& pidfile) {
  struct stat about {};
  if (stat(pidfile.c_str(), &about) != 0 || !S_ISREG(about.st_mode)) return 0;
  return parse_int(first_word_in(pidfile)).value_or(0);
}

// A start with the configuration of a running Redis would overwrite its dump.rdb.
Status check_pidfile_is_free(const std::string& pidfile) {
  const int64_t pid = pid_in(pidfile);
  const std::string process = "/proc/" + std::to_string(pid);
  const std::string name = first_word_in(process + "/comm");
  const bool is_alive = !first_word_in(process + "/cmdline").empty();  // a zombie has none
  // In a container each start has the same pid, and this program may be installed under that name.
  if (pid == getpid() || !is_alive || (name != "redis-server" && name != "valkey-server"))
    return Ok{};
  return Error{
      formatted("pidfile {} belongs to a running {} (process {}), whose files this server would "
                "overwrite. Stop it, or give this server its own dir, pidfile and logfile",
                pidfile, name, pid)};
}

std::string notify_path(const Options& options) {
  const char* path = getenv("NOTIFY_SOCKET");
  return options.supervised != Supervised::kNo && path != nullptr ? path : "";
}

// One datagram to systemd's socket, as sd_notify(3) describes; '@' is an abstract name.
void notify(const std::string& path, Bytes state) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return;
  memcpy(address.sun_path, path.data(), path.size());
  if (path[0] == '@') address.sun_path[0] = '\0';
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  if (fd < 0 || sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                       reinterpret_cast<sockaddr*>(&address), size) < 0) {
    log::warning("server", "cannot notify systemd at {}: {}", path, strerror(errno));
  }
  if (fd >= 0) close(fd);
}

// The parent's exit status is 0 when the child reports that it is ready, and 1 if it ends first.
[[noreturn]] void wait_for_child(int fd, pid_t child) {
  char byte;
  ssize_t got;
  do got = read(fd, &byte, 1);
  while (got < 0 && errno == EINTR);
  if (got != 1) waitpid(child, nullptr, 0);
  _exit(got == 1 ? 0 : 1);
}

}  // namespace

Daemon::Daemon(const Options& options)
    : supervised_(!notify_path(options).empty()),
      fork_(options.daemonize && !supervised_),
      pidfile_(pidfile_path(options, fork_)),
      notify_path_(notify_path(options)) {
  if (options.supervised == Supervised::kSystemd && !supervised_)
    log::warning("server",
                 "supervised is systemd, but NOTIFY_SOCKET is not set, so systemd is not notified");
}

Status Daemon::start() {
  RETURN_IF_ERROR(check_pidfile_is_free(pidfile_));
  if (!fork_) return Ok{};
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return Error{std::string("pipe: ") + strerror(errno)};
  fflush(nullptr);  // what is buffered would be written twice
  const pid_t child = fork();
  if (child < 0) return Error{std::string("cannot fork for daemonize: ") + strerror(errno)};
  if (child > 0) {
    close(ends[1]);
    wait_for_child(ends[0], child);
  }
  close(ends[0]);
  pipe_to_parent_ = ends[1];
  setsid();
  return Ok{};
}

// As on Redis, the server starts even if the file cannot be written.
void Daemon::write_pidfile() {
  if (pidfile_.empty()) return;
  FILE* file = fopen(pidfile_.c_str(), "we");
  if (file == nullptr) {
    log::warning("server", "cannot write the pid file {}: {}", pidfile_, strerror(errno));
    return;
  }
  fprintf(file, "%d\n", static_cast<int>(getpid()));
  fclose(file);
  pidfile_written_ = true;
}

void Daemon::ready() {
  if (supervised_) notify(notify_path_, "READY=1\nSTATUS=Ready to accept connections\n");
  if (!fork_) return;
  fflush(nullptr);
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (null >= 0) dup2(null, fd);
  }
  if (null > STDERR_FILENO) close(null);
  [[maybe_unused]] const ssize_t told = write(pipe_to_parent_, "r", 1);
  close(pipe_to_parent_);
}

void Daemon::stopping() const {
  if (supervised_) notify(notify_path_, "STOPPING=1\n");
}

void Daemon::remove_pidfile() const {
  if (pidfile_written_ && pid_in(pidfile_) == getpid()) unlink(pidfile_.c_str());
}

}  // namespace cobnut
