#include "io/listener_set.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/log.h"
#include "io/sockets.h"
#include "io/stream.h"

namespace cobnut {

struct ListenerSet::Socket final : Listener::Owner {
  Socket(ListenerSet& home, Address address, int fd)
      : set(home), host(std::move(address.first)), port(address.second), listener(*this, fd) {}

  void on_accept(int fd) override { set.owner_.on_accept(fd, port.transport); }
  void on_accept_error(int error) override { set.pause(error); }

  ListenerSet& set;
  const std::string host;
  const Port port;
  Listener listener;
  bool is_started = false;
};

ListenerSet::ListenerSet(Owner& owner) : owner_(owner) {}
ListenerSet::~ListenerSet() = default;

// The unwanted sockets make room first, because "*" and 127.0.0.1 exclude each other.
Status ListenerSet::listen(const std::vector<std::string>& bind, const std::vector<Port>& ports,
                           int64_t backlog) {
  std::vector<Address> wanted;
  for (const std::string& host : bind) {
    for (const Port& port : ports) {
      if (port.number != 0) wanted.emplace_back(host, port);
    }
  }
  const MutexLock lock(mutex_);
  if (is_closed_) return Ok{};
  Sockets unwanted = take_unwanted(wanted);
  for (const auto& socket : unwanted) stop_listening(*socket);
  Result<Sockets> opened = open(wanted, backlog);
  if (opened.ok()) {
    for (auto& socket : *opened) sockets_.push_back(std::move(socket));
    for (auto& socket : unwanted) left_.push_back(std::move(socket));
    return Ok{};
  }
  for (auto& socket : unwanted) {
    if (::listen(socket->listener.fd(), static_cast<int>(backlog)) != 0) {
      log::warning("net", "cannot listen on {} port {} again: {}", socket->host,
                   socket->port.number, strerror(errno));
    }
    sockets_.push_back(std::move(socket));
  }
  return Error{opened.error()};
}

// It also removes from `wanted` each address that has its socket already.
ListenerSet::Sockets ListenerSet::take_unwanted(std::vector<Address>& wanted) {
  Sockets unwanted;
  for (auto& socket : std::exchange(sockets_, {})) {
    const auto found = std::ranges::find(wanted, Address(socket->host, socket->port));
    const bool stays = found != wanted.end() || socket->port.transport == Transport::kUnix;
    if (found != wanted.end()) wanted.erase(found);
    (stays ? sockets_ : unwanted).push_back(std::move(socket));
  }
  return unwanted;
}

// shutdown() keeps the descriptor, so the loop may go on polling it, and ::listen() can undo it. It
// resets the connections in the backlog. Their clients have seen them succeed, so they are accepted
// first.
void ListenerSet::stop_listening(const Socket& socket) {
  std::vector<int> waiting;
  accept_waiting(socket.listener.fd(), waiting);
  shutdown(socket.listener.fd(), SHUT_RDWR);
  for (const int fd : waiting) accepted_.emplace_back(fd, socket.port.transport);
}

Result<ListenerSet::Sockets> ListenerSet::open(const std::vector<Address>& addresses,
                                               int64_t backlog) {
  Sockets opened;
  for (const auto& [host, port] : addresses) {
    Result<std::optional<int>> fd = listen_tcp(host, port.number, backlog);
    RETURN_IF_ERROR(fd);
    if (*fd) opened.push_back(std::make_unique<Socket>(*this, Address(host, port), **fd));
  }
  return opened;
}

void ListenerSet::add_unix_socket(int fd) {
  const MutexLock lock(mutex_);
  sockets_.push_back(std::make_unique<Socket>(*this, Address("", {0, Transport::kUnix}), fd));
}

bool ListenerSet::empty() const {
  const MutexLock lock(mutex_);
  return sockets_.empty();
}

void ListenerSet::start(Loop& loop) {
  loop_ = &loop;
  update();
}

void ListenerSet::update() {
  MutexLock lock(mutex_);
  if (loop_ == nullptr || is_closed_) return;
  for (const auto& socket : sockets_) {
    if (!std::exchange(socket->is_started, true)) socket->listener.start(*loop_);
  }
  for (auto& socket : std::exchange(left_, {})) {
    socket->listener.close();
    retired_.push_back(std::move(socket));
  }
  const std::vector<Accepted> accepted = std::exchange(accepted_, {});
  lock.unlock();
  for (const auto& [fd, transport] : accepted) owner_.on_accept(fd, transport);
}

void ListenerSet::pause(int error) {
  owner_.on_accept_error(error);
  is_paused_ = true;
  const MutexLock lock(mutex_);
  for (const auto& socket : sockets_) {
    if (socket->is_started) socket->listener.pause();
  }
}

void ListenerSet::tick() {
  retired_.clear();
  if (!std::exchange(is_paused_, false)) return;
  const MutexLock lock(mutex_);
  for (const auto& socket : sockets_) socket->listener.resume();
}

void ListenerSet::close() {
  const MutexLock lock(mutex_);
  is_closed_ = true;
  for (const auto& socket : sockets_) socket->listener.close();
  for (const auto& socket : left_) socket->listener.close();
  for (const auto& [fd, transport] : std::exchange(accepted_, {})) ::close(fd);
}

}  // namespace cobnut
