#include "executor/admission/client_memory.h"

#include <algorithm>

#include "base/log.h"
#include "base/numbers.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

// Bytes, or a share of maxmemory, which is no limit while there is none. 0: no limit.
uint64_t client_limit(const Options& options) {
  const Bytes text = options.maxmemory_clients;
  if (!text.ends_with('%')) return parse_uint(text).value_or(0);
  return options.maxmemory / 100 * parse_uint(text.substr(0, text.size() - 1)).value_or(0);
}

uint64_t buffer_bytes(const ClientInfo& client) {
  return client.input_bytes.load(std::memory_order_relaxed) +
         client.output_bytes.load(std::memory_order_relaxed);
}

}  // namespace

void limit_client_memory(Server& server) {
  const uint64_t limit = client_limit(server.options.current());
  if (limit == 0) return;
  std::vector<std::pair<uint64_t, std::shared_ptr<ClientInfo>>> by_bytes;
  uint64_t total = 0;
  for (auto& client : server.clients.all()) {
    const uint64_t bytes = buffer_bytes(*client);
    total += bytes;
    if (bytes > 0 && !client->no_evict.load(std::memory_order_relaxed))
      by_bytes.emplace_back(bytes, std::move(client));
  }
  if (total <= limit) return;
  std::ranges::sort(by_bytes, [](const auto& a, const auto& b) { return a.first > b.first; });
  for (const auto& [bytes, client] : by_bytes) {
    log::warning("net", "client %s has %llu bytes in its buffers, above maxmemory-clients: closed",
                 client->address.c_str(), static_cast<unsigned long long>(bytes));
    client->kill();
    server.clients.remove(client->id);
    server.kick(*client);
    server.samples.clients_evicted.fetch_add(1, std::memory_order_relaxed);
    total -= bytes;
    if (total <= limit) return;
  }
}

}  // namespace cobnut
