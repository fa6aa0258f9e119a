// Accepts all connections on the first loop, and gives each to the loop that has the fewest. If
// each loop listened by itself (SO_REUSEPORT), the kernel would choose by a hash: of 50 connections
// on 8 loops the busiest would get 1.6 times its share (simulation). Also refuses connections,
// because of maxclients or protected mode. Owner: the first loop's thread; CONFIG SET calls move()
// on any.
#pragma once

#include <atomic>
#include <latch>
#include <memory>
#include <string>
#include <vector>

#include "io/sockets.h"
#include "io/stream.h"
#include "net/loop_thread.h"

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

class Acceptor final : public Listener::Owner {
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
  class Rebind;
  // A TCP socket that listens, by the address and port that it was asked for.
  struct Bound {
    std::string address;
    int64_t port;
    bool tls;
    int fd = -1;

    bool is_like(const Bound& other) const {
      return address == other.address && port == other.port && tls == other.tls;
    }
  };
  // The owner of the listeners of tls-port.
  class TlsPort final : public Listener::Owner {
   public:
    explicit TlsPort(Acceptor& acceptor) : acceptor_(acceptor) {}

   private:
    void on_accept(int fd, bool) override { acceptor_.admit(fd, false, true); }
    void on_accept_error(int error) override { acceptor_.on_accept_error(error); }
    Acceptor& acceptor_;
  };

  static std::vector<Bound> wanted_by(const Options& options);
  static Status open(const Options& options, std::vector<Bound> before, std::vector<Bound>& now);
  void add_listener(const Bound& bound);
  void replace(const std::vector<Bound>& added, const std::vector<Bound>& removed);
  void on_accept(int fd, bool unix_socket) override { admit(fd, unix_socket, false); }
  void admit(int fd, bool unix_socket, bool tls);
  void admit(std::shared_ptr<ClientInfo> info);
  void on_accept_error(int error) override;
  void refuse(int fd, Bytes text);
  void resume();  // goes on after running out of descriptors
  void close();

  Server& server_;
  std::span<const std::unique_ptr<LoopThread>> loops_;
  TlsPort tls_port_{*this};
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<std::unique_ptr<Listener>> retired_;  // closed; destroyed on the next tick
  bool paused_ = false;
  bool stopped_ = false;
  std::latch closed_{1};
  std::atomic<uint64_t> uncounted_refusals_{0};  // The first loop adds them to its counter.

  std::vector<Bound> bound_;  // for move(); the descriptors live as long as their listeners
};

}  // namespace cobnut
