#include "executor/admission/client_memory.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "memory/reservation.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

uint64_t maxmemory_clients_bytes(const Options& options) {
  const Bytes text = options.maxmemory_clients;
  if (!text.ends_with('%')) return parse_uint(text).value_or(0);
  return options.maxmemory / 100 * parse_uint(text.substr(0, text.size() - 1)).value_or(0);
}

void evict_client(Server& server, ClientInfo& client, uint64_t bytes, const char* why) {
  log::warning("net", "client {} uses {} bytes, {}: closed", client.address, bytes, why);
  server.samples.clients_evicted.fetch_add(1);  // before the client can see that it is closed
  client.kill();
  server.clients.remove(client.id);
  server.kick(client);
}

}  // namespace

uint64_t client_memory_limit(const Options& options) {
  return options.is_written("maxmemory-clients") ? maxmemory_clients_bytes(options) : 0;
}

void limit_client_memory(Server& server) {
  const uint64_t limit = client_memory_limit(server.options.current());
  const uint64_t overdraft = memory_overdraft();
  if (limit == 0 && overdraft == 0) return;
  // Several loops call this function. Two at once would close and count the same client twice.
  static Mutex mutex;
  const MutexLock lock(mutex);
  std::vector<std::pair<uint64_t, std::shared_ptr<ClientInfo>>> by_bytes;
  uint64_t total = 0;
  for (auto& client : server.clients.all()) {
    const uint64_t bytes = client->memory_bytes();
    total += bytes;
    // An idle client with a name or a few subscriptions is not worth closing.
    const bool is_worthwhile = bytes > client->held.bytes() || bytes >= HeldMemory::kStepBytes;
    if (is_worthwhile && !client->no_evict.load(std::memory_order_relaxed))
      by_bytes.emplace_back(bytes, std::move(client));
  }
  if (overdraft == 0 && total <= limit) return;
  const uint64_t affordable = total - std::min(total, overdraft);
  std::ranges::sort(by_bytes, [](const auto& a, const auto& b) { return a.first > b.first; });
  for (const auto& [bytes, client] : by_bytes) {
    const bool is_over_limit = limit > 0 && total > limit;
    if (!is_over_limit && (total <= affordable || bytes <= MemoryReservation::kUncheckedBytes))
      return;
    evict_client(server, *client, bytes,
                 is_over_limit ? "above maxmemory-clients" : "and the process is out of memory");
    total -= bytes;
  }
}

void StalledClients::tick(Server& server, int64_t now_ms) {
  constexpr uint64_t kFloorBytes = 64 << 20, kLittleBytes = 16 << 10;
  constexpr int64_t kStallMs = 1000;  // A slow network or a slow backup causes shorter pauses.
  if (now_ms < next_look_ms_) return;
  next_look_ms_ = now_ms + kStallMs;
  const std::map<uint64_t, uint64_t> before = std::exchange(sent_bytes_, {});
  const Options& options = server.options.current();
  const uint64_t limit = maxmemory_clients_bytes(options);
  if (limit == 0 || options.is_written("maxmemory-clients")) return;
  std::vector<std::pair<uint64_t, uint64_t>> stalled;  // bytes and id
  uint64_t total = 0;
  server.clients.each([&](const ClientInfo& client) {
    const uint64_t bytes = client.output_bytes.load(std::memory_order_relaxed);
    if (bytes < kLittleBytes || client.no_evict.load() || client.peer != ClientInfo::Peer::kNone)
      return;
    const uint64_t sent = sent_bytes_[client.id] = client.sent_bytes.get();
    if (const auto last = before.find(client.id); last == before.end() || last->second != sent)
      return;
    stalled.emplace_back(bytes, client.id);
    total += bytes;
  });
  std::ranges::sort(stalled, std::greater());
  for (const auto& [bytes, id] : stalled) {
    total -= bytes;
    if (total <= std::max(limit, kFloorBytes)) return;
    if (const std::shared_ptr<ClientInfo> client = server.clients.find(id))
      evict_client(server, *client, bytes, "unread and above maxmemory-clients");
  }
}

}  // namespace cobnut
