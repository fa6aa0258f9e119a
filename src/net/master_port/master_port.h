// The port that leads to the master of a failover group from every member (README.md). Its own
// thread accepts the connections, so that forwarding goes on while the loops load data or run a
// script. On the master it hands each socket to the loops, and has no more work with it.
//
// The public functions belong to the main thread, except where they say otherwise.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/thread.h"
#include "io/owned.h"
#include "net/acceptor.h"
#include "net/master_port/arrival.h"
#include "net/master_port/forwarded_clients.h"
#include "net/master_port/port_statistics.h"
#include "net/master_port/route.h"

namespace cobnut::master_port {

class MasterPort final : private Mailbox, private Loop::Hooks, private ListenerSet::Owner {
 public:
  // A client waits so long for a master.
  static constexpr int64_t kWaitMostMs = 10'000;

  // Listens, and starts the thread. Returns nullptr without master-port.
  // REQUIRES: the bus thread has not started, and it ends before this object does.
  static Result<std::unique_ptr<MasterPort>> open(Server& server, Acceptor& acceptor,
                                                  const Options& options);

  MasterPort(Server& server, Acceptor& acceptor) : server_(server), acceptor_(acceptor) {}
  // Waits until the forwarded connections have ended, for at most the time limit of a Route.
  ~MasterPort() override;

  // CONFIG SET calls these two, on any thread. After an error the port listens as before.
  Status follow_bind(const Options& options);
  void follow_options(const Options& options);
  // While a stop is expected, the port listens only as long as this member is the master. So the
  // clients that it dismisses reconnect to other members, and are not closed a second time.
  void expect_stop(bool expects);
  // When it returns, the port is closed, and no further socket goes to the loops.
  void begin_stop();

 private:
  void wake() override { loop_.wake(); }
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override {}
  void on_alarm() override;
  void on_accept(int fd, Transport) override;
  void on_accept_error(int error) override;

  void call_and_wait(const std::function<void()>& call);
  Status listen(const std::vector<std::string>& addresses);
  void follow_stop();
  void stop_now();
  void follow_view();
  void retire_route();
  size_t connections() const;
  bool is_serving() const;

  void on_client(int fd);
  void on_preface(int fd, const Preface& preface);
  void admit_forwarded(int fd, const Preface& preface);
  void dispatch_waiting();
  void expire_waiting(int64_t now_ms);
  void count_long_waits(int64_t now_ms);
  void refuse(const WaitingClient& client, Bytes reply);
  void send_last_reply(const WaitingClient& client, Bytes reply);

  Server& server_;
  Acceptor& acceptor_;
  Loop loop_{*this};
  Thread thread_;

  // -- its own thread
  Settings settings_;
  PortStatistics statistics_{server_};
  std::vector<char> scratch_ = std::vector<char>(Tunnel::kReadBytes);
  std::deque<WaitingClient> waiting_;
  const Route::Parts parts_{
      loop_,       *this,
      scratch_,    settings_,
      statistics_, [this](WaitingClient client) {
                              waiting_.push_front(std::move(client)); }};
  FailoverGroup::View view_ = std::make_shared<const GroupView>();
  std::vector<std::string> bind_;  // where the port listens while it is not withdrawn
  int64_t port_ = 0, backlog_ = 0;
  ListenerSet listeners_{*this};
  Owned<Arrival> arrivals_;
  Owned<Tunnel> refusals_;
  Owned<Route> routes_;
  Route* route_ = nullptr;  // the one that is not retired
  ForwardedClients forwarded_;
  int64_t ticked_ms_ = 0;
  int64_t listeners_tick_ms_ = 0;  // when the listeners need a tick; 0: they need none
  bool expects_stop_ = false;
  bool is_withdrawn_ = false;  // It does not listen, because a stop is expected.
  bool is_stopping_ = false;
  bool ends_ = false;
};

}  // namespace cobnut::master_port
