// Accepts all connections on the first loop, and gives each to the loop that has the fewest. If
// each loop listened by itself (SO_REUSEPORT), the kernel would choose by a hash: of 50 connections
// on 8 loops the busiest would get 1.6 times its share (simulation). A connection may move later
// (net/gathering/README.md). Also refuses connections, because of maxclients or protected mode.
// Owner: the first loop's thread; CONFIG SET calls move() on any.
#pragma once

#include <atomic>
#include <latch>
#include <memory>
#include <span>

#include "io/listener_set.h"
#include "io/sockets.h"
#include "net/gathering/turnover.h"
#include "net/loop_thread.h"
#include "net/spare_connections.h"

namespace cobnut {

constexpr Bytes kTooManyClientsText = "-ERR max number of clients reached\r\n";
// The code and the first sentence are Redis's; the advice is ours.
constexpr Bytes kProtectedModeText =
    "-DENIED Cobnut is running in protected mode because protected mode is enabled and no password "
    "is set for the "
    "default user. In this mode connections are only accepted from the loopback interface. To "
    "accept others, set a "
    "password (requirepass), or turn it off from the server's own host: CONFIG SET protected-mode "
    "no.\r\n";

std::shared_ptr<ClientInfo> describe_client(int fd, SocketAddresses addresses);

class Acceptor final : private ListenerSet::Owner {
 public:
  Acceptor(Server& server, std::span<const std::unique_ptr<LoopThread>> loops)
      : server_(server), loops_(loops) {}

  // Listens on all addresses of bind, and on the unix socket. An error tells which one failed.
  // REQUIRES: the loops do not run yet.
  Status listen(const Options& options);
  void start();  // before the loops run: on the first loop
  // Until this call, clients wait in the backlog of their port. Any thread, once.
  void begin_accepting();
  // Applies new values of bind, port and tls-port, while the loops run. Clients stay connected.
  // After an error the old sockets still listen. REQUIRES: one call at a time (the lock of CONFIG
  // SET).
  Status move(const Options& options);
  // Returns when the listeners have closed, so that no more sockets are handed to other loops. They
  // close when loops[0] is told to stop.
  void wait_closed() { closed_.wait(); }

  // -- for master-port, on its own thread, until the loops are told to stop
  void admit_later(std::shared_ptr<ClientInfo> info);  // takes info->fd
  void count_refusal();
  void kick_loops();
  size_t clients() const;

 private:
  Status listen_on_ports(const Options& options);
  void on_accept(int fd, Transport transport) override;
  void admit(std::shared_ptr<ClientInfo> info);
  void hand_to_loop(std::shared_ptr<ClientInfo> info, const Options& options);
  void on_accept_error(int error) override;
  void refuse(int fd, Bytes text);
  void close();

  Server& server_;
  std::span<const std::unique_ptr<LoopThread>> loops_;
  ListenerSet listeners_{*this};
  SpareConnections spares_;
  Turnover turnover_;
  bool stopped_ = false;
  std::latch closed_{1};
  std::atomic<uint64_t> uncounted_refusals_{0};  // The first loop adds them to its counter.
};

}  // namespace cobnut
