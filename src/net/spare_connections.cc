#include "net/spare_connections.h"

#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "net/loop_thread.h"

namespace cobnut {
namespace {

// Beyond this number, each new connection replaces the oldest. A replica greets at once, so silent
// clients cannot keep it out.
constexpr size_t kSparesKept = 128;
constexpr size_t kSparesMax = 2 * kSparesKept;  // includes those that are closing
constexpr int64_t kSpareGreetingMs = 1000;
constexpr int64_t kSpareHandshakeMs = 10'000;

// Returns nullptr if the connection has ended or is closing.
Connection* open_connection_of(const ClientInfo& client) {
  auto* const connection = static_cast<Connection*>(client.session);
  return connection == nullptr || connection->closing ? nullptr : connection;
}

}  // namespace

size_t SpareConnections::count() {
  std::erase_if(clients_, [](const auto& client) { return client->session == nullptr; });
  return clients_.size();
}

bool SpareConnections::make_room() {
  if (count() < kSparesKept) return true;
  Connection* oldest = nullptr;
  for (const std::shared_ptr<ClientInfo>& client : clients_) {
    Connection* const connection = open_connection_of(*client);
    if (connection == nullptr) continue;
    if (oldest == nullptr || (connection->awaits_greeting() && !oldest->awaits_greeting()))
      oldest = connection;
  }
  if (oldest != nullptr) oldest->turn_away();
  return clients_.size() < kSparesMax;
}

void SpareConnections::add(LoopThread& loop, std::shared_ptr<ClientInfo> client) {
  loop.home().server.clients.pin(*client);
  loop.adopt_now(client);
  if (Connection* const connection = open_connection_of(*client)) connection->await_greeting();
  clients_.push_back(std::move(client));
}

void SpareConnections::tick() {
  if (count() == 0) return;
  const int64_t now_ms = monotonic_clock_ms();
  for (const std::shared_ptr<ClientInfo>& client : clients_) {
    auto* const connection = static_cast<Connection*>(client->session);
    if (connection == nullptr) continue;
    const int64_t age_ms = now_ms - client->connected_ms;
    if (age_ms >= kSpareHandshakeMs) {
      connection->close();
    } else if (age_ms >= kSpareGreetingMs && connection->awaits_greeting()) {
      connection->turn_away();
    }
  }
}

}  // namespace cobnut
