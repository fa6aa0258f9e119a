#include "net/acceptor.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "io/descriptor_budget.h"
#include "io/sockets.h"

namespace cobnut {

std::shared_ptr<ClientInfo> describe_client(int fd, SocketAddresses addresses) {
  auto info = std::make_shared<ClientInfo>();
  info->fd = fd;
  info->address = std::move(addresses.address);
  info->local = addresses.loopback;
  info->local_address = std::move(addresses.local_address);
  return info;
}

// The listeners that bound_ replaces, on their way to the first loop.
class Acceptor::Rebind final : public Message {
 public:
  struct Waiting {
    std::vector<int> plain, tls;
  };
  Rebind(Acceptor& acceptor, std::vector<Bound> added, std::vector<Bound> removed, Waiting waiting)
      : acceptor_(acceptor),
        added_(std::move(added)),
        removed_(std::move(removed)),
        waiting_(std::move(waiting)) {}
  void deliver() override {
    acceptor_.replace(added_, removed_);
    for (const bool tls : {false, true}) {
      for (const int fd : tls ? waiting_.tls : waiting_.plain) {
        if (acceptor_.stopped_)
          ::close(fd);
        else
          acceptor_.admit(fd, false, tls);
      }
    }
    delete this;
  }

 private:
  Acceptor& acceptor_;
  std::vector<Bound> added_, removed_;
  Waiting waiting_;  // accepted from those removed
};

std::vector<Acceptor::Bound> Acceptor::wanted_by(const Options& options) {
  std::vector<Bound> wanted;
  for (const std::string& address : options.bind) {
    if (options.port != 0) wanted.push_back({address, options.port, false});
    if (options.tls_port != 0) wanted.push_back({address, options.tls_port, true});
  }
  return wanted;
}

// Listens on all addresses of bind, and keeps those of `before`. After an error nothing new is
// open.
Status Acceptor::open(const Options& options, std::vector<Bound> before, std::vector<Bound>& now) {
  if (options.port != 0 && options.port == options.tls_port)
    return Error{"port and tls-port are the same: for TLS alone, set port 0"};
  std::vector<int> opened;
  for (const Bound& wanted : wanted_by(options)) {
    const auto kept =
        std::ranges::find_if(before, [&](const Bound& bound) { return bound.is_like(wanted); });
    if (kept != before.end()) {
      now.push_back(*kept);
      before.erase(kept);
      continue;
    }
    Result<std::optional<int>> fd = listen_tcp(wanted.address, wanted.port, options.tcp_backlog);
    if (!fd.ok()) {
      for (const int other : opened) ::close(other);
      return Error{fd.error()};
    }
    if (!*fd) continue;
    now.push_back({wanted.address, wanted.port, wanted.tls, **fd});
    opened.push_back(**fd);
  }
  return Ok{};
}

void Acceptor::add_listener(const Bound& bound) {
  Listener::Owner& owner = bound.tls ? static_cast<Listener::Owner&>(tls_port_) : *this;
  listeners_.push_back(std::make_unique<Listener>(owner, bound.fd, false));
}

Status Acceptor::listen(const Options& options) {
  RETURN_IF_ERROR(open(options, {}, bound_));
  for (const Bound& bound : bound_) add_listener(bound);
  if (!options.unixsocket.empty()) {
    Result<int> fd = listen_unix(options.unixsocket, options.unixsocketperm,
                                 options.unixsocketgroup, options.tcp_backlog);
    RETURN_IF_ERROR(fd);
    listeners_.push_back(std::make_unique<Listener>(*this, *fd, true));
  }
  if (listeners_.empty())
    return Error{
        "nothing to listen on: port is 0 and no unixsocket is set, or no bind address exists"};
  return Ok{};
}

// What goes must make room first: "*" and 127.0.0.1 cannot both be listened on. shutdown() ends
// listening and keeps the descriptor and its address, so the first loop may still be polling it,
// and listen() takes it up again. It also resets the connections that nobody has accepted yet;
// their clients have seen them succeed, so they are accepted here.
Status Acceptor::move(const Options& options) {
  std::vector<Bound> removed;
  Rebind::Waiting waiting;
  const std::vector<Bound> wanted = wanted_by(options);
  for (const Bound& bound : bound_) {
    if (std::ranges::any_of(wanted, [&](const Bound& one) { return one.is_like(bound); })) continue;
    accept_waiting(bound.fd, bound.tls ? waiting.tls : waiting.plain);
    shutdown(bound.fd, SHUT_RDWR);
    removed.push_back(bound);
  }
  std::vector<Bound> now;
  if (Status opened = open(options, bound_, now); !opened.ok()) {
    for (const Bound& bound : removed) {
      if (::listen(bound.fd, static_cast<int>(options.tcp_backlog)) != 0)
        log::warning("net", "cannot listen on %s port %lld again: %s", bound.address.c_str(),
                     static_cast<long long>(bound.port), strerror(errno));
    }
    loops_[0]->post(new Rebind(*this, {}, {}, std::move(waiting)));
    return opened;
  }
  const auto without = [](const std::vector<Bound>& all, const std::vector<Bound>& others) {
    std::vector<Bound> left;
    for (const Bound& bound : all) {
      if (std::ranges::find(others, bound.fd, &Bound::fd) == others.end()) left.push_back(bound);
    }
    return left;
  };
  loops_[0]->post(
      new Rebind(*this, without(now, bound_), without(bound_, now), std::move(waiting)));
  bound_ = std::move(now);
  return Ok{};
}

void Acceptor::replace(const std::vector<Bound>& added, const std::vector<Bound>& removed) {
  for (const Bound& bound : removed) {
    const auto gone = std::ranges::find_if(
        listeners_, [&](const auto& listener) { return listener->fd() == bound.fd; });
    ASSERT(gone != listeners_.end());
    (*gone)->close();
    retired_.push_back(std::move(*gone));
    listeners_.erase(gone);
  }
  for (const Bound& bound : added) {
    add_listener(bound);
    if (stopped_) continue;  // closed with the others, at the end
    listeners_.back()->start(loops_[0]->loop());
    if (paused_) listeners_.back()->pause();
  }
}

void Acceptor::start() {
  loops_[0]->add_on_tick([this] {
    retired_.clear();
    resume();
  });
  loops_[0]->set_on_stop([this] { close(); });
}

void Acceptor::begin_accepting() {
  loops_[0]->post_call([this] {
    if (stopped_) return;
    for (auto& listener : listeners_) listener->start(loops_[0]->loop());
  });
}

void Acceptor::resume() {
  if (!paused_) return;
  paused_ = false;
  for (auto& listener : listeners_) listener->resume();
}

void Acceptor::close() {
  stopped_ = true;
  for (auto& listener : listeners_) listener->close();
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

void Acceptor::admit(int fd, bool unix_socket, bool tls) {
  std::shared_ptr<ClientInfo> info = describe_client(fd, peer_of(fd, unix_socket));
  info->unix_socket = unix_socket;
  info->tls = tls;
  admit(std::move(info));
}

// With TLS a refusal can be read only after a handshake. One client too many does not get that.
void Acceptor::admit(std::shared_ptr<ClientInfo> info) {
  const int fd = info->fd;
  const bool tls = info->tls;
  server_.options.announce(0);  // in the midst of the first loop's poll, which was quiet
  const Options& options = server_.options.current();
  LoopThread* least = loops_[0].get();
  for (const auto& loop : loops_) {
    if (loop->connections() < least->connections()) least = loop.get();
  }
  if (clients() >= static_cast<size_t>(options.maxclients) || !fits_descriptor_budget(fd)) {
    server_.counters[0].count_error(ErrorKind::kConnections);
    return refuse(fd, tls ? "" : kTooManyClientsText);
  }
  const bool is_denied =
      !info->local && options.protected_mode && !server_.users.default_needs_password();
  if (is_denied && !tls) return refuse(fd, kProtectedModeText);
  if (!info->unix_socket) tune_tcp(fd, options.tcp_keepalive);

  info->id = server_.clients.next_id();
  info->connected_ms = monotonic_clock_ms();
  info->last_active_ms.store(info->connected_ms, std::memory_order_relaxed);
  info->needs_no_login = server_.users.default_is_open();
  LoopCounters& counters = server_.counters[0];
  (is_denied ? counters.connections_rejected : counters.connections_received).add();
  least->adopt(std::move(info), is_denied ? kProtectedModeText : "");
}

void Acceptor::on_accept_error(int error) {
  server_.counters[0].accepts_failed.add();
  server_.counters[0].count_error(ErrorKind::kConnections);
  log::warning("net", "cannot accept a connection: %s; trying again in a moment", strerror(error));
  paused_ = true;
  for (auto& listener : listeners_) listener->pause();
}

}  // namespace cobnut
