#include "executor/admission/client_memory.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "memory/reservation.h"
#include "server_state/server.h"

namespace cobnut {

uint64_t client_memory_limit(const Options& options) {
  const Bytes text = options.maxmemory_clients;
  if (!text.ends_with('%')) return parse_uint(text).value_or(0);
  return options.maxmemory / 100 * parse_uint(text.substr(0, text.size() - 1)).value_or(0);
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
    log::warning("net", "client {} uses {} bytes, {}: closed", client->address, bytes,
                 is_over_limit ? "above maxmemory-clients" : "and the process is out of memory");
    server.samples.clients_evicted.fetch_add(1);  // before the client can see that it is closed
    client->kill();
    server.clients.remove(client->id);
    server.kick(*client);
    total -= bytes;
  }
}

}  // namespace cobnut
