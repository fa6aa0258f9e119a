// A Replicator lets clients, and the end of the process, wait until replicas have the changes.
#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/home_loop.h"
#include "executor/locks/shard_guard.h"
#include "replication/replicator.h"

namespace cobnut::replication {
namespace {

constexpr std::chrono::milliseconds kPoll{5};
// A client that is not blocked after this time no longer waits.
constexpr int64_t kBlockedAfterMs = 10'000;

// Whether the replica has acknowledged all changes up to a position of the stream.
bool has(const ReplicaStats& replica, uint64_t position, bool on_disk = false) {
  return replica.has_keys() &&
         (on_disk ? replica.position_on_disk : replica.position) >= static_cast<int64_t>(position);
}

// Resumes the sends when a loop has run the requests of all its ready clients. Before each batch, a
// loop empties its inbox and then its run queue. So one pass through both waits for one batch.
class SendAfterBatches final : public Message, public Runnable {
 public:
  SendAfterBatches(HomeLoop& home, InlineSender& sender) : home_(home), sender_(sender) {}

  void deliver() override {
    if (!home_.sessions.empty()) return home_.mailbox.enqueue(this);
    sender_.resume();
    delete this;
  }
  void run(Mailbox& mailbox) override { mailbox.post(this); }

 private:
  HomeLoop& home_;
  InlineSender& sender_;
};

}  // namespace

// ---- WAIT and WAITAOF

size_t Replicator::count_with(uint64_t position, bool on_disk) const {
  const MutexLock lock(mutex_);
  return static_cast<size_t>(std::ranges::count_if(
      stats_.replicas,
      [&](const ReplicaStats& replica) { return has(replica, position, on_disk); }));
}

// WAITAOF always asks anew, because a replica's disk may have caught up since the last request.
void Replicator::await(Wanted wanted) {
  const bool is_asked = sender_.ack_requests().note_wait(wanted.position) && !wanted.on_disk;
  wanted.since_ms = monotonic_clock_ms();
  {
    const MutexLock lock(mutex_);
    std::erase_if(wanted_, [&](const Wanted& other) { return other.client == wanted.client; });
    wanted_.push_back(wanted);
  }
  wake_if_met(wanted);  // The ACK may have arrived before the client was in the list.
  // Each WAIT ends a batch, so the writes of the next clients would be sent one by one.
  HomeLoop* const home = wanted.client->home;
  if (home != nullptr && !home->sessions.empty() && inline_sender_.postpone())
    home->mailbox.post(new SendAfterBatches(*home, inline_sender_));
  if (!is_asked) inline_sender_.post_call([this] { sender_.ack_requests().schedule(); });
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
  for (const Wanted& each : wanted) wake_if_met(each);
}

void Replicator::wake_if_met(const Wanted& wanted) {
  if (count_with(wanted.position, wanted.on_disk) < wanted.replicas) return;
  if (wanted.on_disk)
    return server_.positions_moved();  // WAITAOF also waits for this server's disk.
  Mailbox* const loop = wanted.client->present_loop();
  loop->post_call([this, loop, client = wanted.client] {
    if (client->present_loop() == loop) end_wait(*client);  // It moves only after its wait.
  });
}

// Runs on the client's loop. Only that knows whether the client still waits for the same thing: it
// may have sent BLPOP or another WAIT since.
void Replicator::end_wait(ClientInfo& client) {
  const Session* const session = client.session;
  if (session == nullptr || session->state() != Session::State::kBlocked) return;
  const BlockingState& block = *session->blocked;
  if (count_with(block.position, false) < block.replicas) return;
  size_t ended = 0;
  {
    const MutexLock lock(mutex_);
    ended = std::erase_if(
        wanted_, [&](const Wanted& each) { return each.client.get() == &client && !each.on_disk; });
  }
  if (ended > 0 && block.replicas > 0) wake_client(client, UnblockReason::kTimeout);
}

// ---- the end of the process

void Replicator::await_replicas(int64_t most_ms, const std::function<bool()>& goes_on) {
  const ReplicationState& state = server_.replication;
  if (state.is_replica.load() || !state.has_replicas.load() || most_ms <= 0) return;
  const int64_t until_ms = monotonic_clock_ms() + most_ms;
  const auto may_wait = [&] { return goes_on() && monotonic_clock_ms() < until_ms; };
  stops_at_ms_.store(until_ms);
  const bool paused = pause_writes(may_wait);
  const uint64_t last = feed_.appended();
  post_call([this, last] {
    sender_.read_changes();
    publish_stats();
    if (!have_all(last)) sender_.ack_requests().schedule();
  });
  while (paused && !have_all(last) && may_wait()) std::this_thread::sleep_for(kPoll);
  stops_at_ms_.store(0);
  if (goes_on()) tell_who_lags(last);
}

// Pauses writes until let_clients_write(). Returns false if the shards stay busy for too long.
bool Replicator::pause_writes(const std::function<bool()>& may_wait) {
  awaits_replicas_.store(true);
  const std::future<void> paused = post_with_all_shards(server_, [this] {
    if (!awaits_replicas_.load()) return;
    server_.pauses.begin(PauseReason::kFailover);
    for (Shard* shard : server_.shards) shard->keyspace.leave_expiry_to_master(true);
  });
  while (paused.wait_for(kPoll) != std::future_status::ready) {
    if (!may_wait()) return false;
  }
  return true;
}

// Nobody waits here for replicas whose snapshot is still on its way.
bool Replicator::have_all(uint64_t position) const {
  const MutexLock lock(mutex_);
  return std::ranges::none_of(stats_.replicas, [&](const ReplicaStats& replica) {
    return replica.state == ReplicaState::kOnline && !has(replica, position);
  });
}

void Replicator::tell_who_lags(uint64_t position) const {
  const ReplicationStats now = stats();
  size_t lagging = 0;
  for (const ReplicaStats& replica : now.replicas) {
    if (has(replica, position)) continue;
    lagging++;
    if (!replica.has_keys()) {
      log::warning("replication", "Lagging replica {}:{} has not finished its sync",
                   printable(replica.address), replica.port);
      continue;
    }
    log::warning("replication", "Lagging replica {}:{} has offset {} of {}",
                 printable(replica.address), replica.port, replica.offset, now.offset);
  }
  log::info("replication", "{} of {} replicas are in sync", now.replicas.size() - lagging,
            now.replicas.size());
}

void Replicator::let_clients_write() {
  if (!awaits_replicas_.exchange(false)) return;
  post_with_all_shards(server_, [this] { end_failover(); });
}

}  // namespace cobnut::replication
