#include "net/acceptor.h"

#include <unistd.h>

#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "io/descriptor_budget.h"
#include "io/sockets.h"
#include "net/gathering/load_watch.h"

namespace cobnut {
namespace {

// The first loop keeps short connections until it has so many more than another loop.
constexpr size_t kKeptConnectionsMax = 16;

}  // namespace

std::shared_ptr<ClientInfo> describe_client(int fd, SocketAddresses addresses) {
  auto info = std::make_shared<ClientInfo>();
  info->fd = fd;
  info->address = std::move(addresses.address);
  info->local = addresses.loopback;
  info->local_address = std::move(addresses.local_address);
  return info;
}

Status Acceptor::listen_on_ports(const Options& options) {
  if (options.port != 0 && options.port == options.tls_port)
    return Error{"port and tls-port are the same: for TLS alone, set port 0"};
  return listeners_.listen(options.bind, {{options.port}, {options.tls_port, Transport::kTls}},
                           options.tcp_backlog);
}

Status Acceptor::listen(const Options& options) {
  RETURN_IF_ERROR(listen_on_ports(options));
  if (!options.unixsocket.empty()) {
    Result<int> fd = listen_unix(options.unixsocket, options.unixsocketperm,
                                 options.unixsocketgroup, options.tcp_backlog);
    RETURN_IF_ERROR(fd);
    listeners_.add_unix_socket(*fd);
  }
  if (listeners_.empty())
    return Error{
        "nothing to listen on: port is 0 and no unixsocket is set, or no bind address exists"};
  return Ok{};
}

Status Acceptor::move(const Options& options) {
  Status moved = listen_on_ports(options);
  loops_[0]->post_call([this] { listeners_.update(); });
  return moved;
}

void Acceptor::start() {
  loops_[0]->add_on_tick([this] { listeners_.tick(); });
  loops_[0]->add_on_tick([this] { spares_.tick(); });
  loops_[0]->add_on_tick([this] { turnover_.tick(clients()); });
  loops_[0]->set_on_stop([this] { close(); });
}

void Acceptor::begin_accepting() {
  loops_[0]->post_call([this] { listeners_.start(loops_[0]->loop()); });
}

void Acceptor::close() {
  stopped_ = true;
  listeners_.close();
  closed_.count_down();
}

void Acceptor::refuse(int fd, Bytes text) {
  // A new socket takes a short text at once; if not, the client sees the connection close.
  [[maybe_unused]] const ssize_t written = write(fd, text.data(), text.size());
  ::close(fd);
  server_.counters[0].connections_rejected.add();
}

void Acceptor::admit_later(std::shared_ptr<ClientInfo> info) {
  loops_[0]->post_call([this, info = std::move(info)]() mutable {
    if (!stopped_) return admit(std::move(info));
    ::close(info->fd);
  });
}

void Acceptor::count_refusal() {
  if (uncounted_refusals_.fetch_add(1) != 0) return;
  loops_[0]->post_call(
      [this] { server_.counters[0].connections_rejected.add(uncounted_refusals_.exchange(0)); });
}

void Acceptor::kick_loops() {
  for (const auto& loop : loops_) loop->kick();
}

size_t Acceptor::clients() const {
  size_t total = 0;
  for (const auto& loop : loops_) total += loop->connections();
  return total;
}

void Acceptor::on_accept(int fd, Transport transport) {
  const bool unix_socket = transport == Transport::kUnix;
  std::shared_ptr<ClientInfo> info = describe_client(fd, peer_of(fd, unix_socket));
  info->unix_socket = unix_socket;
  info->tls = transport == Transport::kTls;
  admit(std::move(info));
}

// With TLS a refusal can be read only after a handshake. One client too many does not get that.
void Acceptor::admit(std::shared_ptr<ClientInfo> info) {
  const int fd = info->fd;
  const bool tls = info->tls;
  server_.options.announce(0);  // in the midst of the first loop's poll, which was quiet
  const Options& options = server_.options.current();
  const bool is_denied =
      !info->local && options.protected_mode && !server_.users.default_needs_password();
  const bool is_full = clients() - spares_.count() >= static_cast<size_t>(options.maxclients);
  const bool may_be_member =
      options.has_failover_group() && !info->wants_master && !info->unix_socket && !is_denied;
  if (!fits_descriptor_budget(fd) || (is_full && !(may_be_member && spares_.make_room()))) {
    server_.counters[0].count_error(ErrorKind::kConnections);
    return refuse(fd, tls ? "" : kTooManyClientsText);
  }
  if (is_denied && !tls) return refuse(fd, kProtectedModeText);
  if (!info->unix_socket) tune_tcp(fd, options.tcp_keepalive);

  info->id = server_.clients.next_id();
  info->connected_ms = monotonic_clock_ms();
  info->last_active_ms.store(info->connected_ms, std::memory_order_relaxed);
  info->needs_no_login = server_.users.default_is_open();
  if (is_full) return spares_.add(*loops_[0], std::move(info));
  LoopCounters& counters = server_.counters[0];
  (is_denied ? counters.connections_rejected : counters.connections_received).add();
  if (is_denied) return loops_[0]->adopt(std::move(info), kProtectedModeText);
  hand_to_loop(std::move(info), options);
}

// It costs more to wake another loop than to serve a short connection here.
void Acceptor::hand_to_loop(std::shared_ptr<ClientInfo> info, const Options& options) {
  turnover_.count_accept();
  LoopThread& first = *loops_[0];
  LoopThread& emptiest = loop_with_fewest_connections(server_);
  const bool keeps = turnover_.is_high() && gathers_by_load(server_, options) &&
                     first.connections() < emptiest.connections() + kKeptConnectionsMax;
  if (&emptiest != &first && !keeps) return emptiest.adopt(std::move(info), {});
  first.adopt_now(info);
  if (keeps && info->session != nullptr)  // If it stays for long, it takes its usual place.
    static_cast<Connection*>(info->session)->set_gathered(true);
}

void Acceptor::on_accept_error(int error) {
  server_.counters[0].accepts_failed.add();
  server_.counters[0].count_error(ErrorKind::kConnections);
  log::warning("net", "cannot accept a connection: {}; trying again in a moment", strerror(error));
}

}  // namespace cobnut
