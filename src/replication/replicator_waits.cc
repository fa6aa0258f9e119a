// A Replicator lets clients, and the end of the process, wait until replicas have the changes.
#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "executor/executor.h"
#include "executor/held_shards.h"
#include "replication/replicator.h"

namespace cobnut::replication {
namespace {

constexpr std::chrono::milliseconds kPoll{5};
constexpr int64_t kBlockedAfterMs = 10'000;  // a client that is not blocked by then has gone on

}  // namespace

// ---- WAIT and WAITAOF

size_t Replicator::count_with(uint64_t position, bool on_disk) const {
  const MutexLock lock(mutex_);
  return static_cast<size_t>(
      std::ranges::count_if(facts_.replicas, [&](const ReplicaFacts& replica) {
        return replica.state == ReplicaState::kOnline &&
               (on_disk ? replica.position_on_disk : replica.position) >=
                   static_cast<int64_t>(position);
      }));
}

void Replicator::await(Wanted wanted) {
  {
    const MutexLock lock(mutex_);
    std::erase_if(wanted_, [&](const Wanted& other) { return other.client == wanted.client; });
    wanted.since_ms = monotonic_clock_ms();
    wanted_.push_back(std::move(wanted));
  }
  post_call([this] {
    sender_.ask_for_acks();
    acknowledged();  // it may have come before the client was in the list
  });
}

// A client is in the list from before it is blocked until after it was woken.
void Replicator::wake_waiting() {
  std::vector<Wanted> wanted;
  {
    const MutexLock lock(mutex_);
    const int64_t now_ms = monotonic_clock_ms();
    std::erase_if(wanted_, [&](const Wanted& each) {
      return !each.client->blocked.blocked() && now_ms - each.since_ms > kBlockedAfterMs;
    });
    wanted = wanted_;
  }
  for (const Wanted& each : wanted) {
    if (count_with(each.position, each.on_disk) < each.replicas) continue;
    if (each.on_disk)
      each.client->executor->disk_waits().tell();  // the own disk counts too
    else
      wake_client(*each.client, Wake::kTimeout);
  }
}

// ---- the end of the process

// Clients that write wait from here on, until let_clients_write(). False: it takes too long, or is
// not worth it any more.
bool Replicator::await_replicas(int64_t most_ms, const std::function<bool()>& goes_on) {
  const auto online = [this] { return count_with(0, false); };
  if (server_.replication.is_replica.load() || online() == 0 || most_ms <= 0) return true;
  const int64_t until_ms = monotonic_clock_ms() + most_ms;
  const auto may_wait = [&] { return goes_on() && monotonic_clock_ms() < until_ms; };
  awaits_replicas_.store(true);
  const std::future<void> paused = run_with_all_shards(server_, [this] {
    if (!awaits_replicas_.load()) return;
    server_.pause.begin_behind(Pause::Behind::kHandover);
    for (Shard* shard : server_.shards) shard->keyspace.hold_expiry(true);
  });
  while (paused.wait_for(kPoll) != std::future_status::ready) {
    if (!may_wait()) return false;
  }
  const uint64_t last = feed_.appended();
  post_call([this] { sender_.ask_for_acks(); });
  while (count_with(last, false) < online()) {
    if (!may_wait()) return false;
    std::this_thread::sleep_for(kPoll);
  }
  return true;
}

void Replicator::let_clients_write() {
  if (!awaits_replicas_.exchange(false)) return;
  run_with_all_shards(server_, [this] { end_handover(); });
}

}  // namespace cobnut::replication
