#include "http/http_port.h"

#include <microhttpd.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "base/clock.h"
#include "base/descriptor.h"
#include "base/log.h"
#include "http/router.h"
#include "io/descriptor_budget.h"
#include "io/sockets.h"

namespace cobnut::http {
namespace {

constexpr int64_t kBacklog = 128;
// With all headers. Browsers send the cookies of every port of a host.
constexpr size_t kRequestBytesMax = 64 << 10;
constexpr char kRequestTooLarge[] =
    "The request is larger than 64 KiB. Delete some of the browser's cookies for this host.\n";
// The library keeps a request, a copy of its cookies, an index of both and the answer's headers.
constexpr size_t kConnectionMemory = 3 * kRequestBytesMax;
constexpr unsigned kSilenceMaxS = 5;
// Time limit for a request and its answer together, however slowly their bytes trickle.
constexpr int64_t kExchangeMaxMs = 30'000;
// Pause after a failed accept, for example when descriptors have run out.
constexpr int64_t kAcceptRestMs = 100;

// The page may load its own files and ask its own port, and nobody may embed what the port answers.
constexpr std::pair<const char*, const char*> kHeaders[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
     "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"X-Content-Type-Options", "nosniff"},
    {"Cache-Control", "no-store"},
};

std::optional<Credentials> credentials_of(MHD_Connection* connection) {
  char* password = nullptr;
  char* const user = MHD_basic_auth_get_username_password(connection, &password);
  std::optional<Credentials> credentials;
  if (user != nullptr && password != nullptr) credentials = {user, password};
  MHD_free(user);
  MHD_free(password);
  return credentials;
}

HttpRequest request_of(MHD_Connection* connection, const char* method, const char* path) {
  HttpRequest request{.method = method, .path = path, .credentials = credentials_of(connection)};
  if (const char* host = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Host"))
    request.host = host;
  const auto add = [](void* to, MHD_ValueKind, const char* name, const char* value) {
    static_cast<HttpRequest*>(to)->query[name] = value != nullptr ? value : "";
    return MHD_YES;
  };
  MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, add, &request);
  return request;
}

MHD_Result send_answer(MHD_Connection* connection, HttpResponse answer) {
  MHD_Response* const response = MHD_create_response_from_buffer(
      answer.body.size(), answer.body.data(), MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) return MHD_NO;
  MHD_add_response_header(response, "Content-Type", answer.type);
  for (const auto& [name, value] : kHeaders) MHD_add_response_header(response, name, value);
  if (answer.status == HttpStatus::kUnauthorized)
    MHD_add_response_header(response, "WWW-Authenticate",
                            R"(Basic realm="Cobnut", charset="UTF-8")");
  if (answer.status == HttpStatus::kMethodNotAllowed)
    MHD_add_response_header(response, "Allow", "GET, HEAD");
  const MHD_Result queued =
      MHD_queue_response(connection, static_cast<unsigned>(answer.status), response);
  MHD_destroy_response(response);
  return queued;
}

}  // namespace

// libmicrohttpd has no thread and no listener here: run() drives it, and hands it the connections.
class HttpPort::Daemon {
 public:
  explicit Daemon(Server& server) : router_(server) {}
  ~Daemon();
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  Status open(const Options& options);
  void run();
  void ask_to_stop() const { eventfd_write(stop_.get(), 1); }  // any thread

 private:
  struct Open {
    MHD_Connection* connection;
    int fd;
    bool is_local;
    int64_t since_ms;  // monotonic: it connected, or got its last answer
  };

  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path,
                               const char* method, const char* version, const char* body,
                               size_t* body_bytes, void** state);
  static void on_connection(void* self, MHD_Connection* connection, void** state,
                            MHD_ConnectionNotificationCode code);
  bool wait(int64_t until_ms);
  void accept_from(int listener);
  void close_overdue();

  HttpRouter router_;
  MHD_Daemon* daemon_ = nullptr;
  std::vector<Descriptor> listeners_;
  Descriptor stop_;  // an eventfd
  int64_t accepts_from_ms_ = 0;
  std::vector<Open> open_;  // the one that has waited longest first; since_ms has ties
};

HttpPort::Daemon::~Daemon() {
  if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
}

Status HttpPort::Daemon::open(const Options& options) {
  for (const std::string& address : options.http_bind) {
    Result<std::optional<int>> listener = listen_tcp(address, options.http_port, kBacklog);
    RETURN_IF_ERROR(listener);
    if (listener->has_value()) listeners_.emplace_back(**listener);
  }
  if (listeners_.empty()) return Error{"http-bind names no address of this machine"};
  stop_.reset(eventfd(0, EFD_CLOEXEC));
  if (!stop_.is_open()) return Error{std::string("cannot make an eventfd: ") + strerror(errno)};
  // The library's limit is higher than ours, since it counts connections that are being closed.
  daemon_ = MHD_start_daemon(
      MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET, 0, nullptr, nullptr, &on_request, this,
      MHD_OPTION_NOTIFY_CONNECTION, &on_connection, this, MHD_OPTION_CONNECTION_LIMIT,
      static_cast<unsigned>(2 * kConnectionsMax), MHD_OPTION_CONNECTION_TIMEOUT, kSilenceMaxS,
      MHD_OPTION_CONNECTION_MEMORY_LIMIT, kConnectionMemory, MHD_OPTION_END);
  if (daemon_ == nullptr) return Error{"libmicrohttpd does not start"};
  return Ok{};
}

void HttpPort::Daemon::run() {
  while (wait(router_.work())) {
    close_overdue();
    MHD_run(daemon_);
  }
}

// Accepts a connection of each listener that has one. False: the thread is to end.
bool HttpPort::Daemon::wait(int64_t until_ms) {
  const int64_t now_ms = monotonic_clock_ms();
  int64_t most_ms = std::max<int64_t>(until_ms - now_ms, 0);
  if (MHD_UNSIGNED_LONG_LONG due_ms = 0; MHD_get_timeout(daemon_, &due_ms) == MHD_YES)
    most_ms = std::min(most_ms, static_cast<int64_t>(due_ms));
  std::vector<pollfd> sockets = {
      {.fd = stop_.get(), .events = POLLIN},
      {.fd = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, .events = POLLIN}};
  const size_t first_listener = sockets.size();
  if (now_ms < accepts_from_ms_) {
    most_ms = std::min(most_ms, kAcceptRestMs);
  } else {
    for (const Descriptor& each : listeners_)
      sockets.push_back({.fd = each.get(), .events = POLLIN});
  }
  poll(sockets.data(), sockets.size(), static_cast<int>(most_ms));
  for (size_t i = first_listener; i < sockets.size(); i++) {
    if (sockets[i].revents != 0) accept_from(sockets[i].fd);
  }
  return sockets[0].revents == 0;
}

void HttpPort::Daemon::accept_from(int listener) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  const int fd = accept4(listener, address, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0 && !fits_descriptor_budget(fd)) {
    close(fd);
  } else if (fd >= 0) {
    MHD_add_connection(daemon_, fd, address, size);  // it closes the socket if it fails
  } else if (errno != EAGAIN && errno != ECONNABORTED) {
    accepts_from_ms_ = monotonic_clock_ms() + kAcceptRestMs;
  }
}

// The library owns the sockets. It sees the shutdown, and closes them.
void HttpPort::Daemon::close_overdue() {
  const int64_t now_ms = monotonic_clock_ms();
  while (!open_.empty()) {
    const bool is_overdue = now_ms - open_.front().since_ms > kExchangeMaxMs;
    if (!is_overdue && open_.size() <= kConnectionsMax) return;
    shutdown(open_.front().fd, SHUT_RDWR);
    open_.erase(open_.begin());
  }
}

void HttpPort::Daemon::on_connection(void* self, MHD_Connection* connection, void**,
                                     MHD_ConnectionNotificationCode code) {
  auto& open = static_cast<Daemon*>(self)->open_;
  if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
    std::erase_if(open, [&](const Open& each) { return each.connection == connection; });
    return;
  }
  const int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
  open.push_back({connection, fd, peer_of(fd, false).loopback, monotonic_clock_ms()});
}

// The library calls this after the headers, for each piece of a body, and at the end. An answer to
// the first call ends the connection, so that the body of a POST is never read.
MHD_Result HttpPort::Daemon::on_request(void* self, MHD_Connection* connection, const char* path,
                                        const char* method, const char*, const char*,
                                        size_t* body_bytes, void** state) {
  Daemon& daemon = *static_cast<Daemon*>(self);
  const auto open = std::ranges::find(daemon.open_, connection, &Open::connection);
  if (open == daemon.open_.end() || *body_bytes > 0) return MHD_NO;
  if (MHD_get_connection_info(connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size >
      kRequestBytesMax) {
    return send_answer(connection, {HttpStatus::kHeadersTooLarge, kRequestTooLarge});
  }
  if (std::exchange(*state, self) == nullptr && only_reads(method)) return MHD_YES;
  HttpRequest request = request_of(connection, method, path);
  request.is_local = open->is_local;
  open->since_ms = monotonic_clock_ms();
  std::rotate(open, std::next(open), daemon.open_.end());
  return send_answer(connection, daemon.router_.answer(request));
}

HttpPort::HttpPort(Server& server) : server_(server) {}
HttpPort::~HttpPort() { stop(); }

void HttpPort::start(const Options& options) {
  if (options.http_port == 0) return;
  if (const Status opened = open(options); !opened.ok()) {
    daemon_.reset();
    log::warning("http", "{}. The server goes on without /metrics, /health and the console",
                 opened.error());
    return;
  }
  log::info("http", "/metrics, /health and the console are on port {}", options.http_port);
}

Status HttpPort::open(const Options& options) {
  daemon_ = std::make_unique<Daemon>(server_);
  RETURN_IF_ERROR(daemon_->open(options));
  Result<Thread> started = start_thread("http", [this] { daemon_->run(); });
  if (!started.ok()) return Error{"cannot start a thread: " + started.error()};
  thread_ = std::move(*started);
  server_.has_http_port.store(true);
  return Ok{};
}

void HttpPort::stop() {
  if (daemon_ == nullptr) return;
  daemon_->ask_to_stop();
  thread_.join();
  daemon_.reset();
}

}  // namespace cobnut::http
