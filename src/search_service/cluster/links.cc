#include "search_service/cluster/links.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "search/budget.h"
#include "server_state/cluster_view.h"
#include "server_state/server.h"

namespace cobnut::search_service {
namespace {

// A node replies with one string or error, and sends nothing after it.
std::optional<Response> read_node_response(RespClient& client) {
  using enum Response::Kind;
  ReplyToken token;
  const ParseStatus status = client.read_token(&token);
  if (status == ParseStatus::kIncomplete) {
    if (client.has_failed()) return Response{kLost, client.problem()};
    return std::nullopt;
  }
  const bool has_text = token.type == '$' || token.type == '+' || token.type == '-';
  if (status == ParseStatus::kMalformed || !has_text || !client.unread().empty())
    return Response{kLost, "it has sent an unexpected reply"};
  return Response{token.type == '-' ? kError : kString, client.release_text(token)};
}

}  // namespace

NodeRoute route_to(const NodeView& node, Server& server) {
  const Options& options = server.options.current();
  const std::shared_ptr<const TlsContext> tls = server.tls.get().cluster;
  const uint16_t port = node.port_for(tls != nullptr);
  return {node.id, node.ip, options.bind_source_addr, port, tls, login_at_nodes(options)};
}

Exchange::Responses Exchange::end() {
  const MutexLock lock(mutex_);
  has_ended_.store(true);
  return std::exchange(responses_, {});
}

void Exchange::add(const std::string& node, Response response) {
  const MutexLock lock(mutex_);
  if (is_over()) return;
  const bool has_failed = response.kind != Response::Kind::kString;
  responses_.emplace(node, std::move(response));
  if (has_failed || responses_.size() == nodes_) done.fire();
}

void Exchange::count_received(const std::string& node, size_t bytes) {
  constexpr size_t kSmallBytesMax = 256 << 10;
  received_bytes_ += bytes;
  memory_.set(received_bytes_);
  if (bytes == 0 || received_bytes_ <= kSmallBytesMax) return;
  if (received_bytes_ > search::Budget::kBytesMax)
    return add(node, {Response::Kind::kError, kTooLarge});
  const QueryBudget::Stats all = budget_.stats();
  if (all.bytes - all.cursor_bytes > limit_) add(node, {Response::Kind::kError, kNoRoom});
}

// ---- any thread

Links::~Links() {
  stop();
  discard_all();
}

void Links::stop() {
  const MutexLock lock(start_mutex_);
  if (std::exchange(has_stopped_, true) || loop_ == nullptr) return;
  post_call([this] { ends_ = true; });
  thread_.joinable() ? thread_.join() : loop_->run();
}

Status Links::send(std::shared_ptr<Exchange> exchange, std::vector<NodeRoute> routes) {
  const MutexLock lock(start_mutex_);
  RETURN_IF_ERROR(start());
  post_call([this, exchange = std::move(exchange), routes = std::move(routes)] {
    for (const NodeRoute& route : routes) peer_of(route).waiting.push_back(exchange);
  });
  return Ok{};
}

Status Links::start() {
  if (has_stopped_) return Error{"the server stops"};
  if (thread_.joinable()) return Ok{};
  if (loop_ == nullptr) loop_ = std::make_unique<Loop>(static_cast<Loop::Hooks&>(*this));
  Result<Thread> started = start_thread(thread_name_, [this] { loop_->run(); });
  RETURN_IF_ERROR(started);
  thread_ = std::move(*started);
  return Ok{};
}

// ---- its thread

bool Links::before_poll() {
  if (ends_) {
    peers_.clear();
    loop_->stop();
    return false;
  }
  for (Peer& peer : peers_) {
    collect(peer);
    dispatch(peer);
    for (const Link& link : peer.links) link.client->flush();
  }
  peers_.remove_if([](const Peer& peer) { return peer.links.empty(); });
  loop_->set_alarm(peers_.empty() ? INT64_MAX : loop_->now_ms() + kTickMs);
  return prepare_sleep();
}

void Links::after_poll() {
  awake();
  deliver_all();
}

// A new address, password or certificate makes a new peer. The links of the old one become idle.
Links::Peer& Links::peer_of(const NodeRoute& route) {
  const auto found = std::ranges::find(peers_, route, &Peer::route);
  return found != peers_.end() ? *found : peers_.emplace_back(Peer{route});
}

Links::Link Links::connect(const NodeRoute& route) {
  constexpr int64_t kConnectMs = 5000;
  constexpr RespClient::Settings kSettings{
      .replies = {.line_bytes_max = 4096, .bulk_bytes_max = search::Budget::kBytesMax},
      .socket = {.read_bytes = 16 << 10, .eof_reason = "it has closed the connection"},
      .sets_tcp_nodelay = true};
  const ConnectOptions to{route.host, route.port, route.source_ip, kConnectMs, route.tls};
  Link link{
      .client = std::make_unique<RespClient>(*loop_, static_cast<Mailbox&>(*this), to, kSettings),
      .awaits_login = !route.login.empty()};
  if (link.awaits_login) link.client->send(route.login.request());
  return link;
}

void Links::receive(Link& link, const std::string& node) {
  RespClient& client = *link.client;
  const uint64_t received = client.total_received();
  link.exchange->count_received(node, received - std::exchange(link.counted_bytes, received));
  std::optional<Response> response = read_node_response(client);
  if (!response) return;
  const bool is_login_refused = link.awaits_login && response->kind == Response::Kind::kError;
  if (is_login_refused || response->kind == Response::Kind::kLost || client.is_sending()) {
    client.close("it can take no further request");
  } else if (std::exchange(link.awaits_login, false)) {
    link.send_request();
    return receive(link, node);  // the node may have closed the connection already
  }
  std::exchange(link.exchange, nullptr)->add(node, std::move(*response));
}

void Links::collect(Peer& peer) {
  const int64_t now_ms = loop_->now_ms();
  for (Link& link : peer.links) {
    if (link.exchange == nullptr) continue;
    link.used_ms = now_ms;
    receive(link, peer.route.node);
  }
  std::erase_if(peer.links, [&](const Link& link) {
    if (link.client->is_connecting()) return false;  // so kLinksMax also bounds their threads
    if (link.exchange != nullptr) return link.exchange->is_over();
    const bool has_stray_reply = !link.client->unread().empty();
    return link.client->has_failed() || has_stray_reply || now_ms - link.used_ms > kIdleMs;
  });
  std::erase_if(peer.waiting, [](const auto& exchange) { return exchange->is_over(); });
}

void Links::dispatch(Peer& peer) {
  for (; !peer.waiting.empty(); peer.waiting.pop_front()) {
    auto link = std::ranges::find_if(peer.links, [](const Link& each) { return !each.exchange; });
    if (link == peer.links.end()) {
      if (peer.links.size() == kLinksMax) return;
      link = peer.links.insert(link, connect(peer.route));
    }
    link->exchange = peer.waiting.front();
    // The request waits for the reply to AUTH, since a server takes only short requests before it.
    if (!link->awaits_login) link->send_request();
  }
}

}  // namespace cobnut::search_service
