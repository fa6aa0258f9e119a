#include "net/master_port/port_statistics.h"

#include <utility>

#include "server_state/server.h"
#include "shard/mailbox.h"

namespace cobnut::master_port {

void PortStatistics::count_master_down() {
  changes_->master_down.fetch_add(1);
  post();
}

void PortStatistics::count_too_many_clients() {
  changes_->too_many_clients.fetch_add(1);
  post();
}

void PortStatistics::count_wait(int64_t ms) {
  if (std::cmp_less(ms, kSlowRequestMs)) return;
  {
    const MutexLock lock(changes_->mutex);
    if (changes_->waits_ms.size() < kWaitsMax)
      changes_->waits_ms.push_back(static_cast<uint64_t>(ms));
  }
  post();
}

void PortStatistics::set_long_waits(size_t clients) {
  const size_t before = std::exchange(long_waits_, clients);
  if (clients == before) return;
  changes_->long_waits.fetch_add(clients - before);
  post();
}

void PortStatistics::post() {
  if (changes_->is_posted.exchange(true)) return;
  server_.loops[0]->post_call([changes = changes_, &server = server_] { apply(*changes, server); });
}

// It runs on the first loop.
void PortStatistics::apply(Changes& changes, Server& server) {
  changes.is_posted.store(false);
  LoopCounters& counters = server.counters[0];
  for (uint64_t left = changes.master_down.exchange(0); left > 0; left--) {
    counters.errors.add();
    counters.count_error(ErrorKind::kMasterDown);
    server.stats[0].errors.add("MASTERDOWN");
  }
  for (uint64_t left = changes.too_many_clients.exchange(0); left > 0; left--)
    counters.count_error(ErrorKind::kConnections);
  counters.long_waits[static_cast<size_t>(WaitKind::kFailover)].add(changes.long_waits.exchange(0));
  apply_waits(changes, server);
}

void PortStatistics::apply_waits(Changes& changes, Server& server) {
  const MutexLock lock(changes.mutex);
  for (const uint64_t ms : std::exchange(changes.waits_ms, {})) {
    TimeParts ns;
    ns[WaitKind::kFailover] = ms * 1'000'000;
    server.stats[0].requests.add(ns, 1);
  }
}

}  // namespace cobnut::master_port
