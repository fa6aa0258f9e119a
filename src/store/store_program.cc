#include "store/store_program.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/shared_by_key.h"
#include "base/text.h"
#include "base/thread.h"
#include "resp/request_encoder.h"
#include "store/child_program.h"

namespace cobnut::store {
namespace {

void close_descriptor(int& descriptor) {
  if (descriptor >= 0) close(std::exchange(descriptor, -1));
}

// REQUIRES: the path fits.
sockaddr_un address_of(const std::string& path) {
  DEBUG_ASSERT(path.size() < sizeof(sockaddr_un::sun_path));
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return address;
}

std::string path_of_descriptor(int descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor);
}

// The socket does not block.
Result<int> connect_to_store(const std::string& path, const std::string& shown) {
  const int link = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const sockaddr_un address = address_of(path);
  if (link >= 0 && connect(link, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return link;
  const Error error = system_error("cannot connect to " + shown);
  if (link >= 0) close(link);
  return error;
}

// Binds the socket in a new private directory, and removes both names again. Returns a descriptor
// through which this process can still connect.
Result<int> listen_without_name(int socket) {
  const char* const temporary = getenv("TMPDIR");
  std::string directory;
  for (const char* parent : {temporary != nullptr ? temporary : "/tmp", ".", "/dev/shm"}) {
    directory = std::string(parent) + "/.cobnut-store-XXXXXX";
    if (mkdtemp(directory.data()) != nullptr) break;
  }
  const int opened = open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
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
  rmdir(directory.c_str());
  return file >= 0 ? Result<int>(file) : error;
}

// A line about one map begins with its name and a tab.
void log_child_stderr(const std::string& line) {
  const size_t tab = line.find('\t');
  const std::string text = tab == Bytes::npos
                               ? ": " + line
                               : " of map '" + line.substr(0, tab) + "': " + line.substr(tab + 1);
  if (line.ends_with("\tthe store works again")) {
    log::info("store", "cobnut-store%s", text.c_str());
  } else {
    log::warning("store", "cobnut-store%s", text.c_str());
  }
}

// Starts the thread that copies a pipe into the log, and returns the pipe's other end. That does
// not block, so a log that hangs costs cobnut-store its lines, and holds up no request.
Result<int> start_logger(Thread* logger) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return system_error("cannot make a pipe for cobnut-store");
  fcntl(ends[1], F_SETFL, O_NONBLOCK);
  Result<Thread> thread =
      start_thread("store-log", [pipe = ends[0]] { read_lines(pipe, log_child_stderr); });
  if (thread.ok()) {
    *logger = std::move(*thread);
    return ends[1];
  }
  close(ends[0]);
  close(ends[1]);
  return Error{thread.error()};
}

}  // namespace

int64_t back_off_ms(uint32_t failures) {
  return failures == 0 ? 0 : std::min<int64_t>(int64_t{100} << std::min(failures - 1, 9u), 30'000);
}

// ---- cobnut-store

class StoreProgram::Process {
 public:
  static std::shared_ptr<Process> of(const StoreSource& source);

  explicit Process(std::string kind) : kind_(std::move(kind)) {}
  ~Process();

  Result<int> connect(const std::string& shown_name);
  void note_answer();

 private:
  Status keep_running(const std::string& shown_name) NEEDS(mutex_);
  Status start() NEEDS(mutex_);
  void close_all() NEEDS(mutex_);

  const std::string kind_;
  Mutex mutex_;
  pid_t child_ GUARDED_BY(mutex_) = 0;
  int socket_file_ GUARDED_BY(mutex_) = -1;  // an O_PATH descriptor
  int input_ GUARDED_BY(mutex_) = -1;        // the end of its stdin
  Thread logger_ GUARDED_BY(mutex_);         // ends after the child
  uint32_t starts_ GUARDED_BY(mutex_) = 0;   // since its last answer
  int64_t started_ms_ GUARDED_BY(mutex_) = 0;
  std::string last_end_ GUARDED_BY(mutex_);
};

std::shared_ptr<StoreProgram::Process> StoreProgram::Process::of(const StoreSource& source) {
  if (!source.is_sql()) return std::make_shared<Process>(source.kind);
  static SharedByKey<std::vector<std::string>, Process> processes;
  return processes.get({source.kind, source.address, source.password_file, source.ca_file},
                       source.kind);
}

StoreProgram::Process::~Process() {
  const MutexLock lock(mutex_);
  if (child_ != 0) {
    kill(child_, SIGKILL);  // it keeps no state, and a driver may hang
    waitpid(child_, nullptr, 0);
  }
  close_all();
}

// REQUIRES: no child runs.
void StoreProgram::Process::close_all() {
  close_descriptor(socket_file_);
  close_descriptor(input_);
  if (logger_.joinable()) logger_.join();
}

Status StoreProgram::Process::start() {
  const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (listener < 0) return system_error("cannot make the socket of cobnut-store");
  Result<int> file = listen_without_name(listener);
  if (file.ok()) socket_file_ = *file;
  Result<int> told = file.ok() ? start_logger(&logger_) : Error{file.error()};
  Result<ChildProcess> child =
      told.ok() ? spawn_program(kind_, "", *told, listener) : Error{told.error()};
  if (told.ok()) close(*told);
  close(listener);
  RETURN_IF_ERROR(child);
  child_ = child->pid;
  input_ = child->settings;
  return Ok{};
}

Status StoreProgram::Process::keep_running(const std::string& shown_name) {
  int status = 0;
  if (child_ != 0 && waitpid(child_, &status, WNOHANG) == 0) return Ok{};
  close_all();
  if (std::exchange(child_, 0) != 0) {
    last_end_ = end_of(status);
    log::warning("store", "map '%s': %s, and is started again", shown_name.c_str(),
                 last_end_.c_str());
  }
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < started_ms_ + back_off_ms(starts_)) return Error{last_end_};
  starts_++;
  started_ms_ = now_ms;
  Status started = start();
  if (!started.ok()) last_end_ = started.error();
  return started;
}

Result<int> StoreProgram::Process::connect(const std::string& shown_name) {
  const MutexLock lock(mutex_);
  RETURN_IF_ERROR(keep_running(shown_name));
  return connect_to_store(path_of_descriptor(socket_file_), "cobnut-store");
}

void StoreProgram::Process::note_answer() {
  const MutexLock lock(mutex_);
  starts_ = 0;
}

// ---- the program of one map

StoreProgram::StoreProgram(const StoreSource& source, Bytes map_name)
    : source_(source),
      shown_name_(printable(map_name)),
      process_(is_child() ? Process::of(source) : nullptr) {}

void StoreProgram::note_answer() {
  if (is_child()) process_->note_answer();
}

Result<std::string> StoreProgram::login() const {
  if (is_child() || source_.password_file.empty()) return std::string();
  std::string password;
  if (std::ifstream file(source_.password_file); !std::getline(file, password))
    return Error{"cannot read a password from " + source_.password_file};
  if (password.ends_with('\r')) password.pop_back();
  const Bytes argv[] = {"AUTH", password};
  return encode_request(argv);
}

std::vector<std::string> StoreProgram::words_of_map() const {
  std::vector<std::string> words = setting_words(source_, kDriverLeastMs, {});
  words.insert(words.begin(), shown_name_);
  return words;
}

Result<int> StoreProgram::connect() {
  const std::string path(source_.socket_path());
  if (!is_child()) return connect_to_store(path, path);
  Result<int> link = process_->connect(shown_name_);
  if (!link.ok()) return link;
  // A new socket has room for these. TIMEOUT brings the map's own timeout.
  const Bytes name[] = {shown_name_};
  const std::string greeting = encode_request(name) + settings_of(source_, kDriverLeastMs, {});
  if (send(*link, greeting.data(), greeting.size(), MSG_NOSIGNAL) == std::ssize(greeting))
    return link;
  close(*link);
  return Error{"cobnut-store has not taken the settings"};
}

}  // namespace cobnut::store
