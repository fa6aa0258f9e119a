#include "net/master_port/route.h"

#include <unistd.h>

#include <utility>

#include "base/log.h"
#include "base/random.h"
#include "base/text.h"
#include "io/lingering.h"
#include "net/master_port/preface.h"

namespace cobnut::master_port {
namespace {

constexpr size_t kIdDigits = 32;
constexpr int64_t kRetryMs = 20;
constexpr int64_t kProbeMostMs = 1000;
constexpr int64_t kTunnelTickMs = 100;
// The master waits kLingerMostMs for a slow client, and the request to end has to reach it first.
constexpr int64_t kRetirementMostMs = kLingerMostMs + 1000;

// Returns "::1" for "[::1]:6379".
std::string host_of(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

log::Level level_of_faults(const Settings& settings) {
  return settings.is_implied ? log::Level::kNotice : log::Level::kWarning;
}

}  // namespace

Route::Route(const Parts& parts, PeerView master, Bytes own_token)
    : parts_(parts),
      master_(std::move(master)),
      id_(route_prefix(own_token) + random_hex(kIdDigits)) {
  if (master_.master_port != 0) return;
  log::at_level(level_of_faults(parts_.settings), "net",
                "the master {} has no master-port, so no client can be forwarded to it",
                printable(master_.host));
}

bool Route::leads_to(const PeerView& peer) const {
  return peer.id == master_.id && peer.master_port == master_.master_port;
}

void Route::follow(const GroupView& view) {
  const PeerView* const peer = view.peer_with(master_.id);
  if (peer != nullptr && leads_to(*peer)) {
    if (peer->host_to_dial() != master_.host_to_dial()) is_address_good_ = false;
    master_ = *peer;
  } else {
    master_.is_reachable = false;
  }
}

ConnectOptions Route::way_to(const std::string& host) const {
  return {.host = host,
          .port = master_.master_port,
          .from = parts_.settings.source_address,
          .timeout_ms = kProbeMostMs};
}

// One probe at a time stands for all waiting clients, however many there are.
bool Route::prepare() {
  if (!is_address_good_ && probe_ == nullptr && master_.master_port != 0 &&
      parts_.loop.now_ms() >= retry_ms_) {
    probe_ = Connecting::begin(way_to(master_.host_to_dial()), parts_.mailbox,
                               [this](Result<int> socket) { on_probed(std::move(socket)); });
  }
  return is_address_good_;
}

void Route::on_probed(Result<int> socket) {
  if (socket.ok()) {
    address_ = host_of(peer_of(*socket, false).address);
    is_address_good_ = true;
    ::close(*socket);
  } else {
    note_failure();
    if (!std::exchange(has_warned_, true)) {
      log::at_level(level_of_faults(parts_.settings), "net",
                    "cannot forward clients to the master {} port {}: {}; trying again",
                    printable(master_.host), master_.master_port, printable(socket.error()));
    }
  }
  // The callback that runs now belongs to the probe, which therefore ends later.
  has_probe_ended_ = true;
}

void Route::note_failure() {
  is_address_good_ = false;
  retry_ms_ = parts_.loop.now_ms() + kRetryMs;
}

void Route::forward(WaitingClient client) {
  const Preface preface{.token = encode_token(master_.token),
                        .route = id_,
                        .tls = client.has_tls,
                        .is_local = client.addresses.loopback,
                        .address = client.addresses.address};
  auto done = [this, client = std::move(client)](Handshake& handshake, int master) {
    handshakes_.retire(handshake);
    if (master >= 0) {
      parts_.statistics.count_wait(parts_.loop.now_ms() - client.since_ms);
      return open_tunnel(client.fd, master);
    }
    note_failure();
    parts_.give_back(client);
  };
  handshakes_.add(format_preface(preface), std::move(done)).start(parts_.loop, way_to(address_));
}

void Route::open_tunnel(int client, int master) {
  has_warned_ = false;
  for (const int fd : {client, master}) tune_tcp(fd, parts_.settings.tcp_keepalive);
  tunnels_.add(parts_.loop, parts_.scratch, [this](Tunnel& tunnel) { tunnels_.retire(tunnel); })
      .connect(client, master);
}

void Route::retire() {
  until_ms_ = parts_.loop.now_ms() + kRetirementMostMs;
  probe_.reset();
  handshakes_.each([](Handshake& handshake) { handshake.fail(); });
  retry_ms_ = ticked_ms_ = 0;
  tick(parts_.loop.now_ms());
}

void Route::ask_to_end() {
  has_asked_to_end_ = true;
  const Preface preface{
      .kind = Preface::Kind::kEnd, .token = encode_token(master_.token), .route = id_};
  const auto done = [this](Handshake& handshake, int master) {
    handshakes_.retire(handshake);
    has_asked_to_end_ = master >= 0;
    if (master >= 0) ::close(master);
    retry_ms_ = parts_.loop.now_ms() + kTunnelTickMs;
  };
  handshakes_.add(format_preface(preface), done).start(parts_.loop, way_to(address_));
}

void Route::tick(int64_t now_ms) {
  handshakes_.each([&](Handshake& handshake) { handshake.tick(now_ms); });
  if (now_ms - ticked_ms_ < kTunnelTickMs) return;
  ticked_ms_ = now_ms;
  tunnels_.each(
      [&](Tunnel& tunnel) { now_ms >= until_ms_ ? tunnel.close() : tunnel.tick(now_ms); });
  if (!is_retired() || tunnels_.empty()) return;
  if (!master_.is_reachable) tunnels_.each([](Tunnel& tunnel) { tunnel.give_up_master(); });
  if (!has_asked_to_end_ && now_ms >= retry_ms_) ask_to_end();
}

void Route::end_turn() {
  if (std::exchange(has_probe_ended_, false)) probe_.reset();
  // A request to end has no use when the tunnels are gone.
  if (is_retired() && tunnels_.empty())
    handshakes_.each([](Handshake& handshake) { handshake.fail(); });
  handshakes_.end_turn();
  tunnels_.end_turn();
}

}  // namespace cobnut::master_port
