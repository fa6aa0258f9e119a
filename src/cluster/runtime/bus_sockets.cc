#include "cluster/runtime/bus_sockets.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "io/connect.h"
#include "io/descriptor_budget.h"
#include "io/sockets.h"
#include "io/tls.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kWarningPeriodMs = 60'000;
constexpr size_t kLookupsMax = 64;  // at a time, since each has a thread
constexpr int64_t kLookupConnectMs = 5000;
constexpr int64_t kLoginMsMax = 5000;  // includes the handshakes of TCP and TLS

// Limits the incoming links that have sent no message yet, so that they leave file descriptors for
// nodes and clients (main/descriptors.h).
size_t silent_links_max() { return std::min(descriptor_limit() / 16, BusSockets::kLinksMax / 4); }

// Returns the IP of an address, such as "::1" for "[::1]:7001". It is empty if the peer has gone.
std::string ip_of(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  if (host == "?") return {};
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

const std::string& host_of(const action::Connect& to) {
  return to.seed_host.empty() ? to.ip : to.seed_host;
}

bool is_known_to_state(const BusLink& link) { return link.is_outgoing() || !link.awaits_login(); }

}  // namespace

// ---- listeners

Status BusSockets::listen(const Options& options) {
  if (const Status listens = follow_bind(options, bus_port_of(options)); !listens.ok())
    return Error{"the cluster bus (cluster-port): " + listens.error()};
  if (listeners_.empty()) return Error{"the cluster bus cannot listen: no bind address exists"};
  return Ok{};
}

Status BusSockets::follow_bind(const Options& options, int64_t port) {
  return listeners_.listen(options.bind, {{port}}, options.tcp_backlog);
}

void BusSockets::stop() {
  lookups_.clear();
  listeners_.close();
  for (const auto& [id, link] : links_) link->close();
}

void BusSockets::on_accept(int fd, Transport) {
  const SocketAddresses peer = peer_of(fd, false);
  const std::string ip = ip_of(peer.address);
  const bool fits = fits_descriptor_budget(fd);
  if (!fits || silent_.size() >= silent_links_max()) close_oldest_silent();
  if (fits && links_.size() < kLinksMax && !ip.empty()) {
    const LinkId id = state_.new_link_id();
    std::unique_ptr<BusLogin> login = guard_.answer();
    if (login == nullptr) tell_accepted(id, peer);
    return add(id, with_tls(fd, tls_.get().cluster, TlsRole::kAcceptsNode), false,
               std::move(login));
  }
  ::close(fd);
  if (ip.empty() || !may_warn()) return;
  log::warning("cluster", "the bus refuses {}: {} links={}", ip,
               fits ? "it has too many links" : "no file descriptor is left, see ulimit -n",
               links_.size());
}

void BusSockets::tell_accepted(LinkId id, const SocketAddresses& ends) {
  state_.step(input::Accepted{id, ip_of(ends.address), ip_of(ends.local_address)});
}

void BusSockets::close_oldest_silent() {
  if (silent_.empty()) return;
  fail(silent_.extract(silent_.begin()).value(),
       "it has sent no message, and a newer one needs room");
}

void BusSockets::on_accept_error(int error) {
  if (may_warn()) log::warning("cluster", "the bus cannot accept a link: {}", strerror(error));
}

// Peers must not be able to fill the log.
bool BusSockets::may_warn() {
  if (loop_.now_ms() < next_warning_ms_) return false;
  next_warning_ms_ = loop_.now_ms() + kWarningPeriodMs;
  return true;
}

// ---- links

void BusSockets::connect(const action::Connect& to) {
  const ConnectOptions place{to.ip, to.bus_port, rules_.source_address, kLookupConnectMs};
  if (is_address(to.ip)) return add_outgoing(to, begin_connecting(place));
  std::vector<std::string> known = addresses_.addresses_to_dial(to.ip);
  if (known.size() == 1) return connect_by_name(to, known.front());
  if (const auto late = late_addresses_.extract(to.ip); late && known.empty())
    return connect_by_name(to, late.mapped());
  if (lookups_.size() == kLookupsMax)
    return add_outgoing(to, Error{"too many DNS lookups are pending"});
  const auto done = [this, to](Result<int> fd) {
    Lookup& lookup = lookups_.at(to.link);
    lookup.has_ended = true;
    const std::string ip = fd.ok() ? ip_of(peer_of(*fd, false).address) : "";
    if (lookup.is_wanted) return add_named(to, std::move(fd), ip);
    if (!fd.ok()) return;
    if (!ip.empty() && late_addresses_.size() < kLookupsMax) late_addresses_.emplace(to.ip, ip);
    ::close(*fd);
  };
  lookups_[to.link].connecting = Connecting::begin(place, mailbox_, done, std::move(known));
}

void BusSockets::connect_by_name(const action::Connect& to, const std::string& ip) {
  add_named(to, begin_connecting({ip, to.bus_port, rules_.source_address, kLookupConnectMs}), ip);
}

void BusSockets::add_named(const action::Connect& to, Result<int> fd, const std::string& ip) {
  add_outgoing(to, std::move(fd));
  if (find(to.link) != nullptr) addresses_.add_link(to, ip);
}

void BusSockets::follow_names(const GroupView& view) {
  for (const LinkId id : addresses_.follow(view, monotonic_clock_ms()))
    fail(id, "its name has another address");
}

void BusSockets::add_outgoing(const action::Connect& to, Result<int> fd) {
  const std::string& host = host_of(to);
  calls_[to.link] = to;
  if (fd.ok()) {
    return add(to.link, with_tls_to(host, *fd, tls_.get().cluster), true,
               guard_.call(host, to.bus_port));
  }
  log::debug("cluster", "no link to {}:{}: {}", to.ip, to.bus_port, fd.error());
  tell_login(to.link, false);
  calls_.erase(to.link);
  state_.step(input::Closed{to.link});
}

void BusSockets::add(LinkId id, const ConnectedSocket& socket, bool is_outgoing,
                     std::unique_ptr<BusLogin> login) {
  tune_tcp(socket.fd, rules_.keepalive_s);
  BusLink::Home& home = *this;
  auto link = std::make_unique<BusLink>(home, id, is_outgoing, std::move(login));
  if (!link->open(loop_, socket)) {
    if (is_outgoing) tell_login(id, false);
    calls_.erase(id);
    return tell_closed(*link);
  }
  if (link->awaits_login()) login_deadlines_ms_[id] = monotonic_clock_ms() + kLoginMsMax;
  links_.emplace(id, std::move(link));
  if (!is_outgoing) silent_.insert(id);
  stats_changed_ = true;
}

BusLink* BusSockets::find(LinkId id) {
  const auto found = links_.find(id);
  return found == links_.end() || found->second->is_closing() ? nullptr : found->second.get();
}

void BusSockets::close(LinkId id) {
  if (lookups_.contains(id)) lookups_.at(id).is_wanted = false;
  if (BusLink* const link = find(id)) link->close();
  stats_changed_ = true;
}

void BusSockets::fail(LinkId id, const char* why) {
  if (BusLink* const link = find(id)) link->fail(why);
}

void BusSockets::on_connected(BusLink& link) {
  login_deadlines_ms_.erase(link.id());
  stats_changed_ = true;
  if (link.is_outgoing()) {
    tell_login(link.id(), true);
    return state_.step(input::Connected{link.id(), addresses_.address_of(link.id())});
  }
  silent_.erase(link.id());
  tell_accepted(link.id(), link.login()->ends());
}

void BusSockets::on_broken(BusLink& link, const char* why) {
  if (link.awaits_login() && link.login()->has_begun()) {
    link.is_outgoing() ? guard_.report_call(*link.login(), why, loop_.now_ms())
                       : guard_.report_answer(*link.login(), why, loop_.now_ms());
  } else {
    // TLS errors and forged messages are worth a warning: a wrong certificate will not fix itself.
    const bool matters = Bytes(why).starts_with("TLS") || Bytes(why) == BusLink::kForgedMessage;
    log::at_level(matters && may_warn() ? log::Level::kWarning : log::Level::kDebug, "cluster",
                  "the link with {} is closed: {}", link.peer_address(), why);
  }
  if (link.is_unanswered()) {
    const action::Connect& to = calls_.at(link.id());
    guard_.note_unanswered(host_of(to), to.bus_port, link.login() != nullptr);
  }
  if (link.is_outgoing() && link.awaits_login())
    tell_login(link.id(), false, guard_.refusal_of(*link.login(), why));
  tell_closed(link);
  stats_changed_ = true;
}

void BusSockets::tell_login(LinkId id, bool is_accepted, std::string refusal) {
  if (!rules_.login.is_required) return;
  const action::Connect& to = calls_.at(id);
  const bool is_answered = is_accepted || !refusal.empty();
  if (probes_.end_login(host_of(to), to, is_answered, loop_.now_ms()) && is_accepted) close(id);
  state_.step(input::LoginEnded{host_of(to), to.bus_port, is_accepted, std::move(refusal)});
}

void BusSockets::tell_closed(const BusLink& link) {
  if (is_known_to_state(link)) state_.step(input::Closed{link.id()});
}

void BusSockets::on_closed(BusLink& link) {
  const LinkId id = link.id();
  silent_.erase(id);
  login_deadlines_ms_.erase(id);
  addresses_.remove_link(id);
  calls_.erase(id);
  links_.erase(id);
}

void BusSockets::on_message(BusLink& link, Bytes raw) {
  if (raw.empty()) return state_.step(input::Received{link.id(), nullptr});
  silent_.erase(link.id());
  if (postponed_.empty() && take(link, raw)) return;
  postponed_.emplace_back(link.id(), raw);
  pause_reading(link);
}

// Passes a message to the state. Returns false if the state accepts none now, during a transaction.
bool BusSockets::take(BusLink& link, Bytes raw) {
  BusMessage message;
  const ReadError error = read_message(raw, &message);
  if (error == ReadError::kNotABus) link.fail("the peer is not a cluster node");
  if (error == ReadError::kBroken && may_warn())
    log::warning("cluster", "skipped a malformed message from {}", link.peer_address());
  if (error != ReadError::kNone) return true;
  const bool publishes =
      message.type == MessageType::kPublish || message.type == MessageType::kPublishShard;
  if (publishes && channels_.is_full())
    pause_reading(link);  // subscribers are behind, so the peer waits like a publishing client (C3)
  return state_.receive({link.id(), &message});
}

void BusSockets::pause_reading(BusLink& link) {
  link.pause_reading(true);
  are_links_paused_ = true;
}

// All messages are queued first, so that a link needs one system call for many of them.
void BusSockets::send(std::span<const action::Send> sends) {
  for (const action::Send& send : sends) {
    if (BusLink* const link = find(send.link)) link->queue(send.bytes, send.is_publication);
  }
  for (const action::Send& send : sends) {
    BusLink* const link = find(send.link);
    if (link == nullptr) continue;
    link->flush();
    check_queue(*link);
  }
}

void BusSockets::check_queue(BusLink& link) {
  if (link.is_closing() || link.queued_bytes() <= rules_.queued_bytes_max) return;
  log::warning(
      "cluster",
      "the link with {} is closed, because {} bytes wait for it: see cluster-link-sendbuf-limit",
      link.peer_address(), link.queued_bytes());
  overflows_++;
  link.fail("its queue is too long");
}

// ---- turns of the loop

void BusSockets::begin_turn() {
  for (; !postponed_.empty(); postponed_.pop_front()) {
    BusLink* const link = find(postponed_.front().first);
    if (link != nullptr && !take(*link, postponed_.front().second)) return;
  }
}

void BusSockets::tick() {
  // The statistics include the lengths of the send queues, so they are refreshed at every tick.
  stats_changed_ = true;
  check_logins();
  probe_logins();
  listeners_.tick();
}

// The state does not know the link of a probe, so it ignores its Connected and Closed.
void BusSockets::probe_logins() {
  const auto new_link_id = [this] { return state_.new_link_id(); };
  for (const action::Connect& to :
       probes_.take_due(rules_.login.peers, loop_.now_ms(), new_link_id))
    connect(to);
}

void BusSockets::check_logins() {
  for (const auto& [id, deadline_ms] : login_deadlines_ms_) {
    if (monotonic_clock_ms() >= deadline_ms) fail(id, "the login has timed out");
  }
  for (const auto& [id, link] : links_) {
    if (link->awaits_login()) continue;
    if (const char* why = guard_.reason_to_close(link->login(), link->is_outgoing()))
      link->fail(why);
  }
}

void BusSockets::end_turn() {
  listeners_.update();
  std::erase_if(lookups_, [](const auto& each) { return each.second.has_ended; });
  if (are_links_paused_ && postponed_.empty() && !channels_.is_full()) {
    are_links_paused_ = false;
    for (const auto& [id, link] : links_) link->pause_reading(false);
  }
  if (!std::exchange(stats_changed_, false)) return;
  std::vector<OpenLink> open;
  for (const auto& [id, link] : links_) {
    if (link->is_closing() || !is_known_to_state(*link)) continue;
    open.push_back({id,
                    {.is_outgoing = link->is_outgoing(),
                     .created_ms = link->created_ms(),
                     .queued_bytes = link->queued_bytes()}});
  }
  state_.set_links(std::move(open), overflows_);
}

}  // namespace cobnut::cluster
