// The connections that this member forwards to one master. A route takes clients until it is
// retired, because the master has changed or this member stops. It then asks the master to end
// them, since only the master knows where a reply ends, and copies until it has.
// Owner: the thread of master-port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "io/owned.h"
#include "io/sockets.h"
#include "net/master_port/handshake.h"
#include "net/master_port/port_statistics.h"
#include "net/master_port/tunnel.h"
#include "peer/connecting.h"
#include "server_state/failover_group.h"
#include "server_state/front_transports.h"

namespace cobnut::master_port {

// A client of which no byte has been read yet.
struct WaitingClient {
  int fd = -1;
  SocketAddresses addresses;
  int64_t since_ms = 0;  // monotonic
  bool has_tls = false;
};

// The options that master-port uses.
struct Settings {
  FrontTransports transports;
  bool protected_mode = false;
  size_t maxclients = 0;
  int64_t tcp_keepalive = 0;
  std::string source_address;
  bool is_implied = false;  // The operator has not asked for this port, so its faults are notices.
};

class Route {
 public:
  // What all routes share. It outlives them.
  struct Parts {
    Loop& loop;
    Mailbox& mailbox;
    std::span<char> scratch;
    const Settings& settings;
    PortStatistics& statistics;
    std::function<void(WaitingClient)> give_back;  // The master has not accepted this client.
  };

  Route(const Parts& parts, PeerView master, Bytes own_token);

  bool leads_to(const PeerView& peer) const;
  void follow(const GroupView& view);

  // Whether forward() may be called now. If not, the route begins to look for the master.
  bool prepare();
  void forward(WaitingClient client);
  void retire();

  void tick(int64_t now_ms);
  void end_turn();
  size_t connections() const { return handshakes_.size() + tunnels_.size(); }
  bool is_retired() const { return until_ms_ != INT64_MAX; }

 private:
  ConnectOptions way_to(const std::string& host) const;
  void on_probed(Result<int> socket);
  void open_tunnel(int client, int master);
  void ask_to_end();
  void note_failure();

  const Parts& parts_;
  PeerView master_;
  const std::string id_;
  std::unique_ptr<Connecting> probe_;  // It finds the address at which the master's host answers.
  std::string address_;                // that address, as it was last found
  bool is_address_good_ = false;       // No handshake has failed since then.
  bool has_probe_ended_ = false;
  bool has_warned_ = false;
  bool has_asked_to_end_ = false;  // The request is on its way, or the master has accepted it.
  int64_t retry_ms_ = 0;           // monotonic: no probe and no request to end begins before this
  int64_t ticked_ms_ = 0;          // monotonic: the last tick of the tunnels
  int64_t until_ms_ = INT64_MAX;   // monotonic: a retired route closes its tunnels then
  Owned<Handshake> handshakes_;
  Owned<Tunnel> tunnels_;
};

}  // namespace cobnut::master_port
