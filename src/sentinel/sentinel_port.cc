#include "sentinel/sentinel_port.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "io/descriptor_budget.h"
#include "io/sockets.h"
#include "io/tls.h"
#include "sentinel/connection.h"
#include "sentinel/events.h"
#include "server_state/server.h"

namespace cobnut::sentinel {
namespace {

constexpr int64_t kTickMs = 1000;  // A listener that has failed is tried again after this time.
constexpr size_t kReadBytes = 4 << 10;
// This port takes at most a third of the process's descriptors, and leaves the rest to the server.
constexpr size_t kDescriptorShare = 3;

constexpr Bytes kTooMany = "-ERR max number of clients reached\r\n";
constexpr Bytes kProtected =
    "DENIED Cobnut is running in protected mode because protected mode is enabled and no password "
    "is set. In this mode sentinel-port accepts connections only from the loopback interface. To "
    "accept others, set requirepass or sentinel-requirepass, or set protected-mode to no.";

}  // namespace

// What other threads have for the port's thread. The bus shares it, and may outlive the loop.
class SentinelPort::Inbox {
 public:
  struct Mail {
    std::optional<Settings> settings;  // take() leaves these to take_settings().
    std::optional<Cluster::Answer> handover;
    bool stops = false;
  };

  template <typename Change>  // (Mail&)
  void post(const Change& change) {
    const MutexLock lock(mutex_);
    change(mail_);
    if (loop_ != nullptr) loop_->wake();
  }
  Mail take() {
    const MutexLock lock(mutex_);
    return {.handover = std::exchange(mail_.handover, {}), .stops = mail_.stops};
  }
  std::optional<Settings> take_settings() {
    const MutexLock lock(mutex_);
    return std::exchange(mail_.settings, {});
  }
  void set_loop(Loop* loop) {
    const MutexLock lock(mutex_);
    loop_ = loop;
  }

 private:
  Mutex mutex_;  // a leaf
  Mail mail_ GUARDED_BY(mutex_);
  Loop* loop_ GUARDED_BY(mutex_) = nullptr;
};

// A turn of the loop reads the sockets. Then it takes the newest view, publishes its events, and
// runs the requests. So a reply is never older than its request, or than an event before it.
class SentinelPort::Service final : private Loop::Hooks,
                                    private Listener::Owner,
                                    private Connection::Home {
 public:
  Service(Server& server, std::shared_ptr<Inbox> inbox, Settings settings)
      : server_(server),
        inbox_(std::move(inbox)),
        settings_(std::move(settings)),
        view_(server.cluster.group->view()) {}

  Status listen();
  void run();

 private:
  bool before_poll() override { return ready_.empty(); }
  void after_poll() override;
  void on_timer() override;
  void on_alarm() override {}

  void on_accept(int fd, bool) override;
  void on_accept_error(int error) override;

  const GroupView& view() const override { return *view_; }
  const Settings& settings() const override { return settings_; }
  size_t connected_clients() const override { return connections_.size(); }
  int64_t uptime_seconds() const override {
    return (monotonic_clock_ms() - server_.started_ms) / 1000;
  }
  bool is_failover_open() override;
  bool begin_handover(uint64_t client_id) override;
  std::span<char> read_buffer() override { return read_buffer_; }
  Arena& scratch() override { return scratch_; }
  void on_input(uint64_t id) override { ready_.insert(id); }
  void on_closed(uint64_t id) override { connections_.erase(id); }

  void follow_settings();
  void listen_again();
  void close_listeners();
  bool make_room();
  void follow_view();
  void end_handover(const Cluster::Answer& answer);
  void stop();

  Server& server_;
  const std::shared_ptr<Inbox> inbox_;
  Settings settings_;
  FailoverGroup::View view_;
  EventSource events_;

  std::vector<std::string> bind_;  // the value that listeners_ follow
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<std::unique_ptr<Listener>> retired_;  // They are closed, and go in the next turn.
  std::string listen_error_;                        // the last one that the log has
  std::map<uint64_t, Connection> connections_;      // by their ids, so the oldest is first
  std::set<uint64_t> ready_;                        // These are served after the poll.
  uint64_t last_id_ = 0;
  std::optional<uint64_t> handover_client_;  // It waits for the answer of the bus.

  std::array<char, kReadBytes> read_buffer_{};
  Arena scratch_;
  Loop loop_{*this};
};

// ---- listening

// After an error nothing listens.
Status SentinelPort::Service::listen() {
  bind_ = settings_.bind;
  std::vector<std::unique_ptr<Listener>> opened;
  Listener::Owner& owner = *this;
  for (const std::string& address : settings_.bind) {
    Result<std::optional<int>> fd = listen_tcp(address, settings_.port, settings_.backlog);
    if (!fd.ok()) return Error{"sentinel-port: " + fd.error()};
    if (fd->has_value()) opened.push_back(std::make_unique<Listener>(owner, **fd, false));
  }
  if (opened.empty()) return Error{"sentinel-port: bind names no address of this machine"};
  listeners_ = std::move(opened);
  return Ok{};
}

void SentinelPort::Service::listen_again() {
  close_listeners();
  const Status opened = listen();
  const std::string error = opened.ok() ? "" : opened.error();
  if (std::exchange(listen_error_, error) != error && !opened.ok())
    log::warning("sentinel", "%s; trying again each second", error.c_str());
  for (const auto& listener : listeners_) listener->start(loop_);
}

// shutdown() frees the address at once, although the descriptor stays open for a turn.
void SentinelPort::Service::close_listeners() {
  for (auto& listener : listeners_) {
    listener->close();
    shutdown(listener->fd(), SHUT_RDWR);
    retired_.push_back(std::move(listener));
  }
  listeners_.clear();
}

void SentinelPort::Service::follow_settings() {
  if (std::optional<Settings> newer = inbox_->take_settings()) settings_ = std::move(*newer);
}

// At the limit, the oldest client that has not logged in or has asked nothing is closed. So clients
// without the password cannot keep the others out. False: there is no such client.
bool SentinelPort::Service::make_room() {
  const size_t most = std::min({kClientsMax, static_cast<size_t>(settings_.maxclients),
                                descriptor_limit() / kDescriptorShare});
  if (connections_.size() < most) return true;
  size_t open = 0;
  Connection* oldest = nullptr;
  for (auto& [id, connection] : connections_) {
    if (connection.is_closed()) continue;
    open++;
    if (oldest == nullptr && !connection.session().is_established()) oldest = &connection;
  }
  if (open < most) return true;
  if (oldest != nullptr) oldest->close();
  return oldest != nullptr;
}

// With TLS a refusal can be read only after a handshake. One client too many does not get that.
void SentinelPort::Service::on_accept(int fd, bool) {
  follow_settings();  // A client that connects after CONFIG SET needs the new password.
  std::shared_ptr<const TlsContext> context;
  if (settings_.has_tls) {
    const TlsContexts contexts = server_.tls.get();
    context = contexts.clients != nullptr ? contexts.clients : contexts.replication;
  }
  if ((settings_.has_tls && context == nullptr) || !fits_descriptor_budget(fd) || !make_room()) {
    if (!settings_.has_tls) send(fd, kTooMany.data(), kTooMany.size(), MSG_NOSIGNAL);
    close(fd);
    return;
  }
  const bool has_password =
      settings_.user.needs_password() || server_.users.default_needs_password();
  const bool is_denied = settings_.is_protected && !has_password && !peer_of(fd, false).loopback;
  tune_tcp(fd, settings_.keepalive_seconds);
  const uint64_t id = ++last_id_;
  Connection::Home& home = *this;
  Connection& connection = connections_.try_emplace(id, home, id, settings_.has_tls).first->second;
  if (!connection.open(loop_, with_tls(fd, context, TlsRole::kAcceptsClient))) return on_closed(id);
  if (!is_denied) return;
  connection.session().refuse(kProtected);
  connection.serve();
}

void SentinelPort::Service::on_accept_error(int error) {
  log::warning("sentinel", "cannot accept a connection: %s; trying again in a moment",
               strerror(error));
  for (const auto& listener : listeners_) listener->pause();
}

// ---- the loop

void SentinelPort::Service::run() {
  inbox_->set_loop(&loop_);
  loop_.wake();  // Mail may have come already.
  loop_.set_timer(kTickMs);
  for (const auto& listener : listeners_) listener->start(loop_);
  loop_.run();
}

void SentinelPort::Service::on_timer() {
  if (listeners_.empty()) listen_again();
  for (const auto& listener : listeners_) listener->resume();
}

void SentinelPort::Service::after_poll() {
  retired_.clear();
  follow_settings();
  if (settings_.bind != bind_) listen_again();
  const Inbox::Mail mail = inbox_->take();
  if (mail.handover) end_handover(*mail.handover);
  follow_view();
  for (const uint64_t id : std::exchange(ready_, {})) {
    const auto found = connections_.find(id);
    if (found != connections_.end()) found->second.serve();
  }
  if (mail.stops) stop();
}

void SentinelPort::Service::follow_view() {
  FailoverGroup::View newest = server_.cluster.group->view();
  if (newest == view_) return;
  view_ = std::move(newest);
  for (const Event& event : events_.follow(*view_, settings_)) {
    log::verbose("sentinel", "%s %s", event.channel, event.plain_text.c_str());
    for (auto& [id, connection] : connections_) {
      if (connection.is_closed()) continue;
      if (connection.session().deliver(event)) {
        ready_.insert(id);
        continue;
      }
      log::warning("sentinel", "a subscriber does not read its events: its connection is closed");
      connection.close();
    }
  }
}

void SentinelPort::Service::stop() {
  inbox_->set_loop(nullptr);
  close_listeners();
  for (auto& [id, connection] : connections_) connection.close();
  loop_.stop();
}

// ---- SENTINEL FAILOVER

bool SentinelPort::Service::is_failover_open() {
  const acl::UserPointer user = server_.users.find(acl::kDefaultUser);
  return user != nullptr && user->is_on() && !user->needs_password() &&
         server_.users.may_run(*user, {"failover"});
}

bool SentinelPort::Service::begin_handover(uint64_t client_id) {
  if (handover_client_) return false;
  handover_client_ = client_id;
  log::info("sentinel", "a client of sentinel-port asks for a failover");
  server_.cluster.cluster->submit(admin_request::HandOver{},
                                  [inbox = inbox_](const Cluster::Answer& answer) {
                                    inbox->post([&](Inbox::Mail& mail) { mail.handover = answer; });
                                  });
  return true;
}

void SentinelPort::Service::end_handover(const Cluster::Answer& answer) {
  const auto found = connections_.find(handover_client_.value_or(0));
  handover_client_.reset();
  if (found == connections_.end()) return;
  found->second.session().end_handover(answer);
  ready_.insert(found->first);
}

// ---- other threads

SentinelPort::SentinelPort(Server& server) : server_(server) {}
SentinelPort::~SentinelPort() { stop(); }

Status SentinelPort::open(const Options& options) {
  if (options.sentinel_port == 0) return Ok{};
  if (server_.cluster.group == nullptr) return Error{"sentinel-port needs failover-peers"};
  inbox_ = std::make_shared<Inbox>();
  service_ = std::make_unique<Service>(server_, inbox_, Settings::of(options));
  RETURN_IF_ERROR(service_->listen());
  server_.cluster.group->watch(
      [inbox = inbox_](const auto&, const auto&) { inbox->post([](Inbox::Mail&) {}); });
  Result<Thread> started = start_thread("sentinel", [this] { service_->run(); });
  if (!started.ok()) return Error{"sentinel-port: cannot start a thread: " + started.error()};
  thread_ = std::move(*started);
  log::info("sentinel", "Sentinel's protocol is on port %lld, for the master named %s",
            static_cast<long long>(options.sentinel_port), options.sentinel_master_name.c_str());
  return Ok{};
}

void SentinelPort::stop() {
  if (!thread_.joinable()) return;
  inbox_->post([](Inbox::Mail& mail) { mail.stops = true; });
  thread_.join();
  service_.reset();
}

void SentinelPort::follow_options(const Options& options) {
  if (inbox_ == nullptr) return;
  Settings settings = Settings::of(options);
  inbox_->post([&](Inbox::Mail& mail) { mail.settings = std::move(settings); });
}

}  // namespace cobnut::sentinel
