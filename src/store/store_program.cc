#include "store/store_program.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "base/shared_by_key.h"
#include "base/text.h"
#include "base/thread.h"
#include "resp/request_encoder.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

// REQUIRES: the path fits into sun_path.
sockaddr_un address_of(const std::string& path) {
  DEBUG_ASSERT(path.size() < sizeof(sockaddr_un::sun_path));
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return address;
}

std::string path_of_descriptor(int descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor);
}

// Returns a non-blocking socket that is connected to `path`.
Result<Descriptor> connect_to_store(const std::string& path, const std::string& shown) {
  Descriptor link(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const sockaddr_un address = address_of(path);
  if (!link.is_open() ||
      connect(link.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return errno_error("cannot connect to " + shown);
  return link;
}

// Binds the socket in a new private directory, and then unlinks the socket and the directory.
// Returns an O_PATH descriptor of the socket file, so this process can connect via /proc/self/fd.
Result<int> listen_without_name(int socket) {
  const char* const temporary = getenv("TMPDIR");
  std::string directory;
  for (const char* parent : {temporary != nullptr ? temporary : "/tmp", ".", "/dev/shm"}) {
    directory = std::string(parent) + "/.cobnut-store-XXXXXX";
    if (mkdtemp(directory.data()) != nullptr) break;
  }
  const int opened = open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (opened < 0) return errno_error("cannot make a directory for the socket of cobnut-store");
  const std::string path = path_of_descriptor(opened) + "/socket";
  const sockaddr_un address = address_of(path);
  const bool listens =
      bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      listen(socket, SOMAXCONN) == 0;
  const int file = listens ? open(path.c_str(), O_PATH | O_CLOEXEC) : -1;
  const Error error = errno_error("cannot make the socket of cobnut-store");
  unlink(path.c_str());
  close(opened);
  rmdir(directory.c_str());
  return file >= 0 ? Result<int>(file) : error;
}

// Copies one line of cobnut-store's stderr into the log. A line about one map begins with the map's
// name and a tab, and may have a tag for its log level (store_protocol/store_protocol.h).
void log_child_stderr(const std::string& line) {
  const size_t tab = line.find('\t');
  if (tab == Bytes::npos) return log::warning("store", "cobnut-store: {}", line);
  const std::string map = line.substr(0, tab), text = line.substr(tab + 1);
  if (text.starts_with(kNoticeTag)) {
    log::info("store", "cobnut-store of map '{}': {}", map, &text[kNoticeTag.size()]);
  } else {
    log::warning("store", "cobnut-store of map '{}': {}", map, text);
  }
}

// Starts the thread that copies a pipe into the log, and returns the pipe's writing end. That end
// does not block. So if the log hangs, cobnut-store loses lines, but no request is held up.
Result<Descriptor> start_logger(Thread* logger) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return errno_error("cannot make a pipe for cobnut-store");
  Descriptor reading(ends[0]), writing(ends[1]);
  fcntl(writing.get(), F_SETFL, O_NONBLOCK);
  Result<Thread> thread =
      start_thread("store-log", [pipe = reading.get()] { read_lines(pipe, log_child_stderr); });
  RETURN_IF_ERROR(thread);
  static_cast<void>(reading.release());  // read_lines() closes the reading end.
  *logger = std::move(*thread);
  return writing;
}

}  // namespace

std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix) {
  const Bytes read_only = source.write == StoreWrite::kNone ? "yes" : "no";
  const Bytes follows = source.follows ? "yes" : "";
  const Bytes mirrors = source.mirrors ? "yes" : "";
  const Bytes zone = source.sql_time_zone == SqlTimeZone::kDatabase ? "database" : "";
  const std::string timeout = to_text(std::max(timeout_ms, kDriverLeastMs));
  const Bytes argv[] = {"address",    source.address,    "password-file", source.password_file,
                        "ca-file",    source.ca_file,    "headers",       source.headers,
                        "table",      source.table,      "columns",       source.columns,
                        "load",       source.load_sql,   "save",          source.save_sql,
                        "delete",     source.delete_sql, "read-only",     read_only,
                        "key-prefix", key_prefix,        "timeout-ms",    timeout,
                        "follow",     follows,           "follow-tables", source.follow_tables,
                        "mirror",     mirrors,           "sql-time-zone", zone};
  return {std::begin(argv), std::end(argv)};
}

Result<Descriptor> start_with_settings(ChildProcess& child, std::vector<std::string> argv,
                                       Bytes settings, int errors, int listener) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return errno_error("cannot make a pipe for cobnut-store");
  Descriptor theirs(ends[0]), ours(ends[1]);
  // The settings are at most 11 texts of 4 KiB, so they fit into the pipe and this does not block.
  if (write(ours.get(), settings.data(), settings.size()) < 0)
    return errno_error("cannot pass the settings to cobnut-store");
  RETURN_IF_ERROR(child.start(std::move(argv), theirs.get(), errors, listener));
  return ours;
}

void read_lines(int pipe, const std::function<void(const std::string&)>& take) {
  constexpr size_t kToldLineBytesMax = 4096;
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

int64_t back_off_ms(uint32_t failures) { return Backoff(100, 30'000).after(failures); }

// ---- cobnut-store

class StoreProgram::Process {
 public:
  static std::shared_ptr<Process> of(const StoreSource& source);

  explicit Process(std::string kind) : kind_(std::move(kind)) {}
  ~Process();

  Result<Descriptor> connect(const std::string& shown_name);
  void note_answer();

 private:
  Status keep_running(const std::string& shown_name) NEEDS(mutex_);
  Status start() NEEDS(mutex_);
  void close_all() NEEDS(mutex_);

  const std::string kind_;
  Mutex mutex_;
  ChildProcess child_ GUARDED_BY(mutex_);
  Descriptor socket_file_ GUARDED_BY(mutex_);  // an O_PATH descriptor
  Descriptor input_ GUARDED_BY(mutex_);        // the writing end of the child's stdin
  Thread logger_ GUARDED_BY(mutex_);  // It copies the child's stderr, and ends after the child.
  uint32_t starts_ GUARDED_BY(mutex_) = 0;  // starts of the child since its last reply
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
  // The child is killed, because it keeps no state, and its database driver may hang.
  child_.kill();
  // A child that hangs in the kernel keeps its stderr open, so logger_ would never end.
  if (child_.exists()) logger_.detach();
  close_all();
}

void StoreProgram::Process::close_all() {
  socket_file_.reset();
  input_.reset();
  if (logger_.joinable()) logger_.join();
}

Status StoreProgram::Process::start() {
  const Descriptor listener(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!listener.is_open()) return errno_error("cannot make the socket of cobnut-store");
  Result<int> file = listen_without_name(listener.get());
  RETURN_IF_ERROR(file);
  socket_file_.reset(*file);
  Result<Descriptor> errors = start_logger(&logger_);
  RETURN_IF_ERROR(errors);
  Result<Descriptor> input = start_with_settings(
      child_, {kind_, "--many-maps", "--listen-fd", to_text(ChildProcess::kListenFd)}, "",
      errors->get(), listener.get());
  RETURN_IF_ERROR(input);
  input_ = std::move(*input);
  return Ok{};
}

Status StoreProgram::Process::keep_running(const std::string& shown_name) {
  const std::optional<int> status = child_.wait(0);
  if (child_.exists()) return Ok{};
  close_all();
  if (status) {
    last_end_ = describe_child_end(*status);
    log::warning("store", "map '{}': {}, and is started again", shown_name, last_end_);
  }
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < started_ms_ + back_off_ms(starts_)) return Error{last_end_};
  starts_++;
  started_ms_ = now_ms;
  Status started = start();
  if (!started.ok()) last_end_ = started.error();
  return started;
}

Result<Descriptor> StoreProgram::Process::connect(const std::string& shown_name) {
  const MutexLock lock(mutex_);
  RETURN_IF_ERROR(keep_running(shown_name));
  return connect_to_store(path_of_descriptor(socket_file_.get()), "cobnut-store");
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

Result<Descriptor> StoreProgram::connect() {
  const std::string path(source_.socket_path());
  if (!is_child()) return connect_to_store(path, path);
  Result<Descriptor> link = process_->connect(shown_name_);
  if (!link.ok()) return link;
  // Each connection begins with the map's name and settings. They fit into the empty socket buffer,
  // so one send() is enough. The timeout kDriverLeastMs holds only until a TIMEOUT command sets the
  // map's own.
  const Bytes name[] = {shown_name_};
  const std::string greeting =
      encode_request(name) + encode_request(setting_words(source_, kDriverLeastMs, {}));
  if (send(link->get(), greeting.data(), greeting.size(), MSG_NOSIGNAL) == std::ssize(greeting))
    return link;
  return Error{"cobnut-store has not taken the settings"};
}

}  // namespace cobnut::store
