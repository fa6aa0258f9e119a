#include "net/master_port/master_port.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/log.h"
#include "base/worker.h"
#include "config/failover_options.h"
#include "io/descriptor_budget.h"

namespace cobnut::master_port {
namespace {

constexpr Bytes kNoMasterText =
    "-MASTERDOWN This member of the failover group cannot reach a master. Try again later.\r\n";

constexpr int64_t kBusyTickMs = 10;  // while clients wait for a master
constexpr int64_t kTickMs = 100;
// So many connections beyond maxclients may show their first bytes. They may be requests to end.
constexpr size_t kSpareArrivals = 16;

Settings settings_of(const Options& options) {
  return {.transports = FrontTransports::of(options),
          .protected_mode = options.protected_mode,
          .maxclients = static_cast<size_t>(options.maxclients),
          .tcp_keepalive = options.tcp_keepalive,
          .source_address = options.bind_source_addr,
          .is_implied = !has_written_master_port(options)};
}

// A new socket takes a few bytes at once.
bool send_at_once(int fd, Bytes bytes) {
  return send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
}

bool accept_preface(int fd) { return send_at_once(fd, {&kPrefaceAccepted, 1}); }

std::shared_ptr<ClientInfo> new_client(int fd, const SocketAddresses& addresses, bool has_tls) {
  std::shared_ptr<ClientInfo> client = describe_client(fd, addresses);
  client->tls = has_tls;
  client->wants_master = true;
  return client;
}

// A client that has timed out may have sent its request again elsewhere, so this copy must not run
// seconds later. One that closes its sending side at once, as nc does, is served if it did not
// wait.
bool has_given_up(const WaitingClient& client, int64_t now_ms) {
  constexpr int64_t kPromptMs = 500;
  pollfd watch = {.fd = client.fd, .events = POLLRDHUP};
  return now_ms - client.since_ms > kPromptMs && poll(&watch, 1, 0) == 1;
}

}  // namespace

// ---- other threads

Result<std::unique_ptr<MasterPort>> MasterPort::open(Server& server, Acceptor& acceptor,
                                                     const Options& options) {
  if (options.master_port == 0) return std::unique_ptr<MasterPort>();
  if (server.cluster.group == nullptr) return Error{"master-port needs failover-peers"};
  auto port = std::make_unique<MasterPort>(server, acceptor);
  port->settings_ = settings_of(options);
  port->bind_ = options.bind;
  port->port_ = options.master_port;
  port->backlog_ = options.tcp_backlog;
  port->listeners_.start(port->loop_);
  if (Status listens = port->listen(options.bind); !listens.ok())
    return Error{"master-port: " + listens.error()};
  Result<Thread> started = start_thread("master-port", [&self = *port] { self.loop_.run(); });
  RETURN_IF_ERROR(started);
  port->thread_ = std::move(*started);
  server.cluster.group->watch([&self = *port](const auto&, const auto&) {
    self.post_call([&self] { self.follow_view(); });
  });
  return port;
}

MasterPort::~MasterPort() {
  if (thread_.joinable()) {
    post_call([this] {
      stop_now();
      ends_ = true;
    });
    thread_.join();
  } else {
    stop_now();
    loop_.stop();
    loop_.run();
  }
  discard_all();
}

Status MasterPort::follow_bind(const Options& options) {
  Status moved = Ok{};
  call_and_wait([&] {
    if (!is_withdrawn_) moved = listen(options.bind);
    if (moved.ok()) bind_ = options.bind;
  });
  return moved;
}

void MasterPort::follow_options(const Options& options) {
  call_and_wait([&] { settings_ = settings_of(options); });
}

void MasterPort::expect_stop(bool expects) {
  call_and_wait([&] {
    expects_stop_ = expects;
    follow_stop();
  });
}

void MasterPort::begin_stop() {
  call_and_wait([this] { stop_now(); });
}

void MasterPort::call_and_wait(const std::function<void()>& call) {
  const auto done = std::make_shared<WakeEvent>();
  post_call([&call, done] {
    call();
    done->close();
  });
  wake();  // post() leaves that for later if the caller holds a shard
  while (!done->is_closed()) done->wait();
}

// ---- listening

void MasterPort::follow_stop() {
  const bool withdraws = expects_stop_ && !view_->is_master();
  if (is_stopping_ || std::exchange(is_withdrawn_, withdraws) == withdraws) return;
  const Status listens = listen(withdraws ? std::vector<std::string>() : bind_);
  if (!listens.ok()) log::warning("net", "master-port: {}", listens.error());
}

Status MasterPort::listen(const std::vector<std::string>& addresses) {
  Status listens = listeners_.listen(addresses, {{port_}}, backlog_);
  listeners_.update();
  listeners_tick_ms_ = loop_.now_ms() + kTickMs;
  return listens;
}

void MasterPort::on_accept_error(int error) {
  log::warning("net", "master-port cannot accept a connection: {}; trying again in a moment",
               strerror(error));
  listeners_tick_ms_ = loop_.now_ms() + kTickMs;
}

void MasterPort::stop_now() {
  is_stopping_ = true;
  listeners_.leave();
  listeners_.close();
  arrivals_.each([](Arrival& arrival) { arrival.close(); });
  retire_route();
  dispatch_waiting();
}

// ---- the turn

bool MasterPort::before_poll() {
  const bool has_work =
      connections() > 0 || listeners_tick_ms_ != 0 || statistics_.has_long_waits();
  if (ends_ && connections() == 0) {
    loop_.stop();
    return false;
  }
  loop_.set_alarm(has_work ? ticked_ms_ + (waiting_.empty() ? kTickMs : kBusyTickMs) : INT64_MAX);
  return prepare_sleep();
}

void MasterPort::after_poll() {
  awake();
  deliver_all();
  routes_.each([this](Route& route) {
    route.end_turn();
    if (route.is_retired() && route.connections() == 0) routes_.retire(route);
  });
  dispatch_waiting();
  arrivals_.end_turn();
  refusals_.end_turn();
  routes_.end_turn();
}

void MasterPort::on_alarm() {
  const int64_t now_ms = ticked_ms_ = loop_.now_ms();
  if (listeners_tick_ms_ != 0 && now_ms >= listeners_tick_ms_) {
    listeners_tick_ms_ = 0;
    listeners_.tick();
  }
  arrivals_.each([&](Arrival& arrival) { arrival.tick(now_ms); });
  refusals_.each([&](Tunnel& refusal) { refusal.tick(now_ms); });
  routes_.each([&](Route& route) { route.tick(now_ms); });
  if (!is_stopping_) {
    expire_waiting(now_ms);
    count_long_waits(now_ms);
  }
  dispatch_waiting();
}

// Clients that have come back from a route are in no order.
void MasterPort::expire_waiting(int64_t now_ms) {
  for (WaitingClient& client : std::exchange(waiting_, {})) {
    if (now_ms - client.since_ms < kWaitMostMs) {
      waiting_.push_back(std::move(client));
    } else {
      statistics_.count_wait(now_ms - client.since_ms);
      statistics_.count_master_down();
      send_last_reply(client, kNoMasterText);
    }
  }
}

void MasterPort::count_long_waits(int64_t now_ms) {
  const auto has_waited_long = [now_ms](const WaitingClient& client) {
    return now_ms - client.since_ms >= kLongWaitMs;
  };
  statistics_.set_long_waits(static_cast<size_t>(std::ranges::count_if(waiting_, has_waited_long)));
}

// An election alone retires no route, because the same master may win it.
void MasterPort::follow_view() {
  const FailoverGroup::View before = std::exchange(view_, server_.cluster.group->view());
  if (!is_stopping_ && forwarded_.dismiss_lost(*before, *view_)) acceptor_.kick_loops();
  follow_stop();
  routes_.each([this](Route& route) { route.follow(*view_); });
  const PeerView* const master = view_->master_peer();
  if (route_ != nullptr &&
      (view_->is_cut_off() || (master != nullptr && !route_->leads_to(*master))))
    retire_route();
  if (route_ != nullptr || master == nullptr || master->is_myself || is_stopping_) return;
  const PeerView* const myself = view_->myself();
  route_ = &routes_.add(parts_, *master, myself != nullptr ? Bytes(myself->token) : Bytes());
}

void MasterPort::retire_route() {
  if (route_ != nullptr) std::exchange(route_, nullptr)->retire();
}

size_t MasterPort::connections() const {
  size_t count = arrivals_.size() + waiting_.size() + refusals_.size();
  routes_.each([&](const Route& route) { count += route.connections(); });
  return count;
}

bool MasterPort::is_serving() const {
  return view_->is_master() && !server_.replication.is_replica.load() &&
         server_.lifecycle.has_data();
}

// ---- new connections

void MasterPort::on_accept(int fd, Transport) {
  if (connections() >= settings_.maxclients + kSpareArrivals || !fits_descriptor_budget(fd)) {
    if (settings_.transports.plain) send_at_once(fd, kTooManyClientsText);
    ::close(fd);
    statistics_.count_too_many_clients();
    return acceptor_.count_refusal();
  }
  const auto done = [this](Arrival& arrival, int socket, const std::optional<Preface>& preface) {
    arrivals_.retire(arrival);
    if (socket >= 0) preface ? on_preface(socket, *preface) : on_client(socket);
  };
  arrivals_.add(fd, done).start(loop_);
}

// A member that forwards applies its own limits. The master applies its limits too.
void MasterPort::on_client(int fd) {
  WaitingClient client{.fd = fd,
                       .addresses = peer_of(fd, false),
                       .since_ms = loop_.now_ms(),
                       .has_tls = settings_.transports.needs_tls(fd)};
  if (is_serving()) return acceptor_.admit_later(new_client(fd, client.addresses, client.has_tls));
  if (connections() + acceptor_.clients() >= settings_.maxclients) {
    statistics_.count_too_many_clients();
    return refuse(client, kTooManyClientsText);
  }
  if (!client.addresses.loopback && settings_.protected_mode &&
      !server_.users.default_needs_password())
    return refuse(client, kProtectedModeText);
  waiting_.push_back(std::move(client));
}

void MasterPort::dispatch_waiting() {
  if (waiting_.empty()) return;
  const bool serves = is_serving();
  if (!is_stopping_ && !serves && (route_ == nullptr || !view_->master || !route_->prepare()))
    return;
  for (WaitingClient& client : std::exchange(waiting_, {})) {
    if (is_stopping_) {
      refuse(client, {});
    } else if (has_given_up(client, loop_.now_ms())) {
      statistics_.count_wait(loop_.now_ms() - client.since_ms);
      ::close(client.fd);
    } else if (serves) {
      statistics_.count_wait(loop_.now_ms() - client.since_ms);
      acceptor_.admit_later(new_client(client.fd, client.addresses, client.has_tls));
    } else {
      route_->forward(std::move(client));
    }
  }
}

void MasterPort::refuse(const WaitingClient& client, Bytes reply) {
  acceptor_.count_refusal();
  send_last_reply(client, reply);
}

// A TLS client could not read the reply.
void MasterPort::send_last_reply(const WaitingClient& client, Bytes reply) {
  refusals_.add(loop_, scratch_, [this](Tunnel& refusal) { refusals_.retire(refusal); })
      .refuse(client.fd, client.has_tls ? Bytes() : reply);
}

// ---- connections from forwarders

// Such a connection is served here or closed. So clients are never forwarded in a circle.
void MasterPort::on_preface(int fd, const Preface& preface) {
  const PeerView* const myself = view_->myself();
  const char* problem = nullptr;
  if (myself == nullptr || !presents_token(preface, myself->token)) {
    problem = "its token is wrong";
  } else if (preface.kind == Preface::Kind::kEnd) {
    if (forwarded_.dismiss_routes(preface.route)) acceptor_.kick_loops();
    accept_preface(fd);
  } else if (!is_serving()) {
    problem = "this member is not the master";
  } else if (!settings_.transports.takes(preface.tls)) {
    problem = preface.tls ? "this member has no tls-port" : "this member takes only TLS clients";
  } else if (accept_preface(fd)) {
    return admit_forwarded(fd, preface);
  }
  if (problem != nullptr) {
    log::verbose("net", "a connection that {} has forwarded is closed: {}",
                 peer_of(fd, false).address, problem);
  }
  ::close(fd);
}

// A client is local only if both connections are, so a token gives no rights to a remote host.
void MasterPort::admit_forwarded(int fd, const Preface& preface) {
  SocketAddresses addresses = peer_of(fd, false);
  addresses.address = preface.address;
  addresses.loopback = addresses.loopback && preface.is_local;
  std::shared_ptr<ClientInfo> client = new_client(fd, addresses, preface.tls);
  forwarded_.add(preface.route, client);
  acceptor_.admit_later(std::move(client));
}

}  // namespace cobnut::master_port
