#include "search_service/cluster/links.h"

#include <algorithm>
#include <utility>

#include "search/budget.h"

namespace cobnut::search_service {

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

Status Links::send(std::shared_ptr<Exchange> exchange, std::vector<NodeAddress> routes) {
  const MutexLock lock(start_mutex_);
  if (Status started = start(); !started.ok()) return started;
  post_call([this, exchange = std::move(exchange), routes = std::move(routes)] {
    for (const NodeAddress& route : routes) peer_of(route).waiting.push_back(exchange);
  });
  return Ok{};
}

Status Links::start() {
  if (has_stopped_) return Error{"the server stops"};
  if (thread_.joinable()) return Ok{};
  if (loop_ == nullptr) loop_ = std::make_unique<Loop>(static_cast<Loop::Hooks&>(*this));
  Result<Thread> started = start_thread("search links", [this] { loop_->run(); });
  if (!started.ok()) return Error{started.error()};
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
  }
  peers_.remove_if([](const Peer& peer) { return peer.lines.empty(); });
  loop_->set_alarm(peers_.empty() ? INT64_MAX : loop_->now_ms() + kTickMs);
  return prepare_sleep();
}

void Links::after_poll() {
  awake();
  deliver_all();
}

// A new address, password or certificate makes a new peer. The links of the old one become idle.
Links::Peer& Links::peer_of(const NodeAddress& route) {
  const auto found = std::ranges::find(peers_, route, &Peer::route);
  return found != peers_.end() ? *found : peers_.emplace_back(Peer{route});
}

void Links::collect(Peer& peer) {
  const int64_t now_ms = loop_->now_ms();
  for (Line& line : peer.lines) {
    if (line.exchange == nullptr) continue;
    line.used_ms = now_ms;
    line.exchange->count_received(peer.route.node, line.link->take_byte_count());
    if (std::optional<Response> response = line.link->take_response())
      std::exchange(line.exchange, nullptr)->add(peer.route.node, std::move(*response));
  }
  std::erase_if(peer.lines, [&](const Line& line) {
    if (line.link->is_connecting()) return false;  // so kLinksMax also bounds their threads
    if (line.exchange != nullptr) return line.exchange->is_over();
    return line.link->is_broken() || now_ms - line.used_ms > kIdleMs;
  });
  std::erase_if(peer.waiting, [](const auto& exchange) { return exchange->is_over(); });
}

void Links::dispatch(Peer& peer) {
  for (; !peer.waiting.empty(); peer.waiting.pop_front()) {
    const std::shared_ptr<Exchange>& exchange = peer.waiting.front();
    auto line = std::ranges::find_if(peer.lines, [](const Line& each) { return !each.exchange; });
    if (line == peer.lines.end()) {
      if (peer.lines.size() == kLinksMax) return;
      line = peer.lines.insert(line, {Link::open(*loop_, *this, peer.route)});
    }
    line->exchange = exchange;
    line->link->send({exchange, &exchange->request_});
  }
}

}  // namespace cobnut::search_service
