// The listeners of the bus and all its links. What happens on them becomes inputs of the state.
// The state hears nothing from a link that has a login until that is accepted.
//
// Owner: the bus thread; the main thread before that runs.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <vector>

#include "clients/channels.h"
#include "cluster/runtime/address_table.h"
#include "cluster/runtime/bus_link.h"
#include "cluster/runtime/bus_options.h"
#include "cluster/runtime/login_guard.h"
#include "cluster/runtime/login_probes.h"
#include "cluster/runtime/shared_state.h"
#include "io/current_tls.h"
#include "io/listener_set.h"
#include "peer/connecting.h"

namespace cobnut::cluster {

class BusSockets final : private BusLink::Home, private ListenerSet::Owner {
 public:
  // With so many links, two for each of 2,048 nodes, no further one is accepted.
  static constexpr size_t kLinksMax = 4096;

  BusSockets(Loop& loop, Mailbox& mailbox, SharedState& state, const Channels& channels,
             const CurrentTls& tls, Users& users, const ClusterState& cluster)
      : loop_(loop),
        mailbox_(mailbox),
        state_(state),
        channels_(channels),
        tls_(tls),
        guard_(users, cluster, rules_.login) {}

  // A cluster's bus may have no login, so the bus listens only on the addresses of `bind`.
  Status listen(const Options& options);
  // Any thread may call it. After an error the bus listens as before.
  Status follow_bind(const Options& options, int64_t port);
  void start() { listeners_.start(loop_); }
  void stop();  // the loop has to run once more before this object is destroyed
  void set_rules(LinkRules rules) { rules_ = std::move(rules); }

  void connect(const action::Connect& to);
  void follow_names(const GroupView& view);  // closes the links whose names have moved
  void close(LinkId id);
  void fail(LinkId id, const char* why);  // closes it, and tells the state
  void send(std::span<const action::Send> sends);
  void begin_turn();
  void tick();
  void end_turn();

 private:
  // A link to a node that announces a name in place of its address.
  struct Lookup {
    std::unique_ptr<Connecting> connecting;
    bool is_wanted = true;
    bool has_ended = false;
  };

  void on_accept(int fd, Transport) override;
  void on_accept_error(int error) override;

  size_t message_bytes_max() const override { return rules_.message_bytes_max; }
  void on_connected(BusLink& link) override;
  void on_message(BusLink& link, Bytes raw) override;
  void on_broken(BusLink& link, const char* why) override;
  void on_closed(BusLink& link) override;

  void close_oldest_silent();
  void add_outgoing(const action::Connect& to, Result<int> fd);
  void connect_by_name(const action::Connect& to, const std::string& ip);
  void add_named(const action::Connect& to, Result<int> fd, const std::string& ip);
  void add(LinkId id, const ConnectedSocket& socket, bool is_outgoing,
           std::unique_ptr<BusLogin> login);
  void tell_accepted(LinkId id, const SocketAddresses& ends);
  void tell_closed(const BusLink& link);
  void tell_login(LinkId id, bool is_accepted, std::string refusal = {});
  void check_logins();
  void probe_logins();
  BusLink* find(LinkId id);  // nullptr: it is closed
  bool take(BusLink& link, Bytes raw);
  void pause_reading(BusLink& link);
  void check_queue(BusLink& link);
  bool may_warn();

  Loop& loop_;
  Mailbox& mailbox_;
  SharedState& state_;
  const Channels& channels_;
  const CurrentTls& tls_;
  LinkRules rules_;
  LoginGuard guard_;
  LoginProbes probes_;
  ListenerSet listeners_{*this};
  std::map<LinkId, std::unique_ptr<BusLink>> links_;
  // Incoming links without a message so far, the oldest first. A node speaks at once, so these are
  // handshakes or strangers. They make room for newer links.
  std::set<LinkId> silent_;
  std::map<LinkId, int64_t> login_deadlines_ms_;  // for the links that await their login
  AddressTable addresses_;
  std::map<LinkId, Lookup> lookups_;
  std::map<LinkId, action::Connect> calls_;  // where each outgoing link leads
  // The results of lookups that ended after their link was given up, by name. Each serves one later
  // link, so a node still connects while DNS is slower than the node timeout.
  std::multimap<std::string, std::string> late_addresses_;
  // Messages that came during a transaction. Their links are paused, so it is one read of each at
  // most.
  std::deque<std::pair<LinkId, std::string>> postponed_;
  bool are_links_paused_ = false;
  bool stats_changed_ = false;
  uint64_t overflows_ = 0;
  int64_t next_warning_ms_ = 0;
};

}  // namespace cobnut::cluster
