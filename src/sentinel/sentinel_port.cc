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

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "io/descriptor_budget.h"
#include "io/listener_set.h"
#include "io/sockets.h"
#include "io/tls.h"
#include "sentinel/connection.h"
#include "sentinel/events.h"
#include "sentinel/newcomers.h"
#include "server_state/server.h"
#include "shard/mailbox.h"

namespace cobnut::sentinel {
namespace {

constexpr int64_t kTickMs = 1000;  // After a failed accept, the next tick tries again.
constexpr size_t kReadBytes = 4 << 10;
// This port takes at most a third of the process's descriptors, and leaves the rest to the server.
constexpr size_t kDescriptorShare = 3;

constexpr Bytes kTooMany = "-ERR max number of clients reached\r\n";
constexpr Bytes kProtected =
    "DENIED Cobnut is running in protected mode because protected mode is enabled and no password "
    "is set. In this mode sentinel-port accepts connections only from the loopback interface. To "
    "accept others, set requirepass or sentinel-requirepass, or set protected-mode to no.";

}  // namespace

// A turn of the loop reads the sockets. Then it takes the newest view, publishes its events, and
// runs the requests. So a reply is never older than its request, or than an event before it.
class SentinelPort::Service final : private Mailbox,
                                    private Loop::Hooks,
                                    private ListenerSet::Owner,
                                    private Connection::Home {
 public:
  Service(Server& server, Settings settings)
      : server_(server), settings_(std::move(settings)), view_(server.cluster.group->view()) {}
  ~Service() override { discard_all(); }

  void run();

  // -- any thread
  ListenerSet& listeners() { return listeners_; }
  void post_settings(const Settings& settings) {
    post_call([this, settings] { settings_ = settings; });
  }
  void post_stop() {
    post_call([this] { ends_ = true; });
  }
  using Mailbox::post_call;

 private:
  void wake() override { loop_.wake(); }
  bool before_poll() override { return ready_.empty() && prepare_sleep(); }
  void after_poll() override;
  void on_timer() override { listeners_.tick(); }
  void on_alarm() override {}

  void on_accept(int fd, Transport) override;
  void on_accept_error(int error) override;

  const GroupView& view() const override {
    ASSERT(runs_requests_);  // At other times the view may be older than the request (rule 2).
    return *view_;
  }
  const Standing& standing() const override { return standing_; }
  const Settings& settings() const override { return settings_; }
  size_t connected_clients() const override { return connections_.size() + newcomers_.size(); }
  int64_t uptime_seconds() const override {
    return (monotonic_clock_ms() - server_.started_ms) / 1000;
  }
  bool accepts_own_user(Bytes name, Bytes password) override {
    return server_.users.verify(name, password, "sentinel-port") != nullptr;
  }
  bool is_failover_open() override;
  bool begin_handover(uint64_t client_id) override;
  std::span<char> read_buffer() override { return read_buffer_; }
  Arena& scratch() override { return scratch_; }
  void on_input(uint64_t id) override { ready_.insert(id); }
  void on_closed(uint64_t id) override { connections_.erase(id); }

  void read_mail();
  bool make_room();
  void admit(int fd);
  void follow_view();
  void serve_ready();
  void end_handover(const Cluster::Answer& answer);
  void stop();

  Server& server_;
  Settings settings_;
  FailoverGroup::View view_;
  Standing standing_;
  EventSource events_;

  ListenerSet listeners_{*this};
  Newcomers newcomers_{[this](int fd) { admit(fd); }};
  std::map<uint64_t, Connection> connections_;  // by their ids, so the oldest is first
  std::set<uint64_t> ready_;                    // These are served after the poll.
  uint64_t last_id_ = 0;
  std::optional<uint64_t> handover_client_;  // It waits for the answer of the bus.
  bool runs_requests_ = false;  // The turn has published its events, and now serves clients.
  bool ends_ = false;

  std::array<char, kReadBytes> read_buffer_{};
  Arena scratch_;
  Loop loop_{*this};
};

// ---- new connections

// At the limit, the oldest client that has not logged in or has asked nothing is closed. So clients
// without the password cannot keep the others out. False: there is no such client.
bool SentinelPort::Service::make_room() {
  const size_t most = std::min({kClientsMax, static_cast<size_t>(settings_.maxclients),
                                descriptor_limit() / kDescriptorShare});
  if (connected_clients() < most) return true;
  size_t open = newcomers_.size();
  Connection* oldest = nullptr;
  for (auto& [id, connection] : connections_) {
    if (connection.is_closed()) continue;
    open++;
    if (oldest == nullptr && !connection.session().is_established()) oldest = &connection;
  }
  if (open < most || newcomers_.close_oldest()) return true;
  if (oldest != nullptr) oldest->close();
  return oldest != nullptr;
}

// With TLS a refusal can be read only after a handshake. One client too many does not get that.
void SentinelPort::Service::on_accept(int fd, Transport) {
  read_mail();  // A client that connects after CONFIG SET needs the new password.
  if (!fits_descriptor_budget(fd) || !make_room()) {
    if (settings_.transports.plain) send(fd, kTooMany.data(), kTooMany.size(), MSG_NOSIGNAL);
    close(fd);
    return;
  }
  tune_tcp(fd, settings_.keepalive_seconds);
  settings_.transports.takes_both() ? newcomers_.add(loop_, fd) : admit(fd);
}

void SentinelPort::Service::admit(int fd) {
  const bool has_tls = settings_.transports.needs_tls(fd);
  std::shared_ptr<const TlsContext> context;
  if (has_tls) {
    const TlsContexts contexts = server_.tls.get();
    context = contexts.clients != nullptr ? contexts.clients : contexts.replication;
  }
  if (has_tls && context == nullptr) {
    close(fd);
    return;
  }
  const bool has_password =
      settings_.user.needs_password() || server_.users.default_needs_password();
  const bool is_denied = settings_.is_protected && !has_password && !peer_of(fd, false).loopback;
  const uint64_t id = ++last_id_;
  Connection::Home& home = *this;
  Connection& connection = connections_.try_emplace(id, home, id, has_tls).first->second;
  if (!connection.open(loop_, with_tls(fd, context, TlsRole::kAcceptsClient))) return on_closed(id);
  if (!is_denied) return;
  connection.session().refuse(kProtected);
  connection.serve();
}

void SentinelPort::Service::on_accept_error(int error) {
  log::warning("sentinel", "cannot accept a connection: {}; trying again in a moment",
               strerror(error));
}

// ---- the loop

void SentinelPort::Service::run() {
  loop_.set_timer(kTickMs);
  listeners_.start(loop_);
  loop_.run();
}

// on_accept() calls this in the midst of a poll, so no message may close a socket.
void SentinelPort::Service::read_mail() {
  while (deliver_all()) continue;
}

void SentinelPort::Service::after_poll() {
  awake();
  read_mail();
  listeners_.update();
  follow_view();
  serve_ready();
  newcomers_.end_turn();
  if (ends_) stop();
}

void SentinelPort::Service::serve_ready() {
  runs_requests_ = true;
  for (const uint64_t id : std::exchange(ready_, {})) {
    const auto found = connections_.find(id);
    if (found != connections_.end()) found->second.serve();
  }
  runs_requests_ = false;
}

void SentinelPort::Service::follow_view() {
  ASSERT(!runs_requests_);  // A running command holds a reference to the view.
  FailoverGroup::View newest = server_.cluster.group->view();
  if (newest == view_) return;
  view_ = std::move(newest);
  standing_.follow(*view_, loop_.now_ms(), settings_.node_timeout_ms);
  for (const Event& event : events_.follow(*view_, settings_)) {
    log::verbose("sentinel", "{} {}", event.channel, event.plain_text);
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
  listeners_.leave();
  listeners_.close();
  while (newcomers_.close_oldest()) continue;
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
  server_.cluster.cluster->submit(admin_request::HandOver{}, [this](const Cluster::Answer& answer) {
    post_call([this, answer] { end_handover(answer); });
  });
  return true;
}

void SentinelPort::Service::end_handover(const Cluster::Answer& answer) {
  ASSERT(handover_client_);  // The bus answers each request once.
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
  service_ = std::make_unique<Service>(server_, Settings::of(options));
  if (const Status listens = follow_bind(options); !listens.ok())
    return Error{"sentinel-port: " + listens.error()};
  if (service_->listeners().empty())
    return Error{"sentinel-port: bind names no address of this machine"};
  // An empty message makes the loop take a turn, in which it reads the new view.
  server_.cluster.group->watch([this](const auto&, const auto&) { service_->post_call([] {}); });
  Result<Thread> started = start_thread("sentinel", [this] { service_->run(); });
  if (!started.ok()) return Error{"sentinel-port: cannot start a thread: " + started.error()};
  thread_ = std::move(*started);
  log::info("sentinel", "Sentinel's protocol is on port {}, for the master named {}",
            options.sentinel_port, options.sentinel_master_name);
  return Ok{};
}

void SentinelPort::stop() {
  if (!thread_.joinable()) return;
  service_->post_stop();
  thread_.join();
}

Status SentinelPort::follow_bind(const Options& options) {
  if (service_ == nullptr) return Ok{};
  return service_->listeners().listen(options.bind, {{options.sentinel_port}}, options.tcp_backlog);
}

void SentinelPort::follow_options(const Options& options) {
  if (service_ != nullptr) service_->post_settings(Settings::of(options));
}

}  // namespace cobnut::sentinel
