#include "main/shutdown.h"

#include <unistd.h>

#include <algorithm>
#include <bitset>
#include <chrono>
#include <csignal>
#include <ctime>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/runtime/bus_thread.h"
#include "config/durations.h"
#include "config/option_table.h"
#include "executor/locks/all_shards_lock.h"
#include "main/signals.h"
#include "persist/snapshot/warm_snapshot.h"
#include "server_state/cluster.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

constexpr std::chrono::milliseconds kPoll{5};
constexpr int64_t kDiskMostMs = 5000;     // A failed disk gets so long to recover.
constexpr int64_t kHurriedMostMs = 1000;  // Scripts and transactions get so long in a hurry.
constexpr int64_t kTellAfterMs = 1000;    // A longer wait for scripts is logged.

const std::bitset<kSlots> kAllSlots = ~std::bitset<kSlots>();

// Signals that came while the server tried to stop asked for the same stop. Call this before any
// client can see that the stop has failed, because a signal after that asks for a new one.
void forget_stops() {
  sigset_t stops;
  sigemptyset(&stops);
  sigaddset(&stops, SIGTERM);
  const timespec at_once{};
  while (sigtimedwait(&stops, nullptr, &at_once) > 0) {
  }
}

ShutdownFlags flags_of_signal(Server& server, int signal) {
  const OptionsReadGuard reads(server.options);
  const Options& options = server.options.current();
  const Bytes words = signal == SIGINT ? options.shutdown_on_sigint : options.shutdown_on_sigterm;
  ShutdownFlags flags;
  for (const std::string& word : split_words(words)) flags.add(word);
  return flags;
}

void tell_of_lost_keys(const Server& server) {
  unsigned long long keys = 0;
  for (const Shard* shard : server.shards) keys += shard->keyspace.stats().keys.get();
  log::warning("server",
               "{} keys are lost with this shutdown: they are not on disk, and no other node of "
               "this shard is known to have them",
               keys);
}

void tell_of_last_step(bool saves, bool has_log) {
  if (saves)
    log::info("server", "starting the final save: commands that need a key wait");
  else if (has_log)
    log::info("server", "syncing the AOF: commands that need a key wait");
  else
    log::info("server", "stopping without saving the keys");
}

// ---- SHUTDOWN FAILOVER to a replica of Valkey 9

// All replicas get the command, and those of Redis or an older Valkey would fail on it.
std::vector<ReplicaStats> valkey_candidates(const Server& server) {
  std::vector<ReplicaStats> replicas = server.replication.replication->stats().replicas;
  std::erase_if(replicas, [](const ReplicaStats& replica) { return replica.is_cobnut; });
  if (std::ranges::any_of(replicas, [](const auto& replica) { return replica.node_id.empty(); }))
    return {};
  const std::shared_ptr<const ClusterView> view = server.cluster.cluster->view();
  std::erase_if(replicas, [&](const ReplicaStats& replica) {
    const NodeView* const node = view->find(replica.node_id);
    return node == nullptr || node->has(node_flag::kNoFailover) || !replica.has_keys();
  });
  return replicas;
}

int64_t failover_timeout_ms(Server& server) {
  const OptionsReadGuard reads(server.options);
  return server.options.current().cluster_manual_failover_timeout;
}

bool owns_slots(const Server& server) {
  return !server.cluster.cluster->newest_view()->myself().slots.empty();
}

// Valkey does not know the request by which a master asks a Cobnut replica to take over
// (cluster/state/handover.h). It expects CLUSTER FAILOVER FORCE REPLICAID in its stream.
// This returns when a replica has taken over, or none can. Writes wait from before the choice until
// Replicator::let_clients_write(), so the successor has them all.
void hand_over_to_valkey(Server& server, replication::Replicator& replicator) {
  constexpr std::chrono::milliseconds kPause{5};
  const auto goes_on = [&] { return server.lifecycle.shutdown_may_wait() && owns_slots(server); };
  if (valkey_candidates(server).empty()) return;
  const int64_t timeout_ms = failover_timeout_ms(server);
  replicator.await_replicas(timeout_ms, goes_on);
  if (!goes_on() || !server.pauses.has(PauseReason::kFailover)) return;

  const std::vector<ReplicaStats> replicas = valkey_candidates(server);
  const auto heir = std::ranges::max_element(replicas, {}, &ReplicaStats::position);
  if (heir == replicas.end() || heir->position < static_cast<int64_t>(replicator.position()))
    return;
  log::info("cluster", "Asking replica {} to take over", heir->node_id);
  replicator.send({"CLUSTER", "FAILOVER", "FORCE", "REPLICAID", heir->node_id});
  // SHUTDOWN ABORT does not end this wait, since the winner would lack later writes.
  const int64_t until_ms = monotonic_clock_ms() + timeout_ms;
  while (owns_slots(server) && !server.lifecycle.hurries() && monotonic_clock_ms() < until_ms)
    std::this_thread::sleep_for(kPause);
}

}  // namespace

Shutdown::Shutdown(Server& server, DumpSaver& saver, aof::AofManager& keeper,
                   replication::Replicator& replicator, cluster::BusThread* bus)
    : server_(server), saver_(saver), keeper_(keeper), replicator_(replicator), bus_(bus) {
  server.shutdown = [this](const ShutdownFlags& flags, Done done) { ask(flags, std::move(done)); };
  server.abort_shutdown = [this] { return abort(); };
}

// ---- any thread

void Shutdown::ask(const ShutdownFlags& flags, Done done) {
  const MutexLock lock(mutex_);
  if (is_final_) return done(true);
  flags_.add(flags);
  asked_.push_back(std::move(done));
  if (flags.nosave && (is_attempting_ || !flags.failover)) server_.lifecycle.hurry();
  if (!is_attempting_) kill(getpid(), SIGTERM);
}

bool Shutdown::abort() {
  const MutexLock lock(mutex_);
  const Phase phase = server_.lifecycle.phase();
  if (is_final_ || phase == Phase::kLastSave || (!is_attempting_ && asked_.empty())) return false;
  server_.lifecycle.abort();
  return true;
}

// ---- the main thread

ShutdownFlags Shutdown::flags() {
  const MutexLock lock(mutex_);
  return flags_;
}

Shutdown::Outcome Shutdown::attempt(int signal) {
  const ShutdownFlags of_signal = flags_of_signal(server_, signal);
  {
    const MutexLock lock(mutex_);
    is_attempting_ = true;
    if (asked_.empty()) flags_ = of_signal;  // else SHUTDOWN has raised the signal
  }
  if (is_unsafe()) {
    forget_stops();
    answer(false);
    return Outcome::kGoesOn;
  }
  is_last_copy_ = false;
  hand_over();
  if (flags().nosave) server_.lifecycle.hurry();
  replicator_.stop_loading();
  if (server_.aof.failed.load()) keeper_.begin_compaction();  // tries the disk at once
  const Outcome outcome = try_to_end();
  if (outcome == Outcome::kGoesOn) go_on();
  return outcome;
}

bool Shutdown::is_unsafe() {
  const ShutdownFlags asked = flags();
  if (!asked.safe || asked.force || bus_ == nullptr || !owns_slots(server_)) return false;
  if (server_.cluster.group != nullptr) {
    log::warning("server",
                 "a safe shutdown is refused, since this member is the master: send FAILOVER "
                 "first, or send SHUTDOWN FORCE");
    return true;
  }
  log::warning("server",
               "a safe shutdown is refused, since this master has slots: send CLUSTER FAILOVER to "
               "a replica first, or send SHUTDOWN FORCE");
  return true;
}

// A master of a cluster may let a replica take over first, and that of a failover group does.
// Clients are served meanwhile. Without a log the outbox goes before that: if all nodes stop, no
// successor will send it, and this master soon loses its lease.
void Shutdown::hand_over() {
  // A successor gets an outbox that does not shrink for so long.
  constexpr int64_t kStalledMs = 2000;
  const ShutdownFlags asked = flags();
  if (bus_ == nullptr || (!asked.failover && (asked.now || asked.nosave))) return;
  const InterruptHandler hurries(&server_.lifecycle);
  int64_t keys = INT64_MAX;
  while (!server_.aof.on.load() && server_.stores.unsent_keys() < keys) {
    keys = server_.stores.unsent_keys();
    await_outbox(kStalledMs, false);
  }
  const bool is_member = server_.cluster.group != nullptr;
  is_last_copy_ = bus_->hand_over(asked.failover || is_member);
  if (asked.failover && !is_member && owns_slots(server_))
    hand_over_to_valkey(server_, replicator_);
}

Shutdown::Outcome Shutdown::try_to_end() {
  const InterruptHandler hurries(&server_.lifecycle);
  Status saved = await_log();
  bool was_replica = server_.replication.is_replica.load();
  if (saved.ok()) await_stores();
  if (saved.ok()) await_replicas();
  while (saved.ok()) {
    const Outcome outcome = await_shards();
    if (outcome == Outcome::kGoesOn) log::info("server", "Shutdown manually aborted");
    if (outcome != Outcome::kEnds) return outcome;
    if (is_unsafe()) return Outcome::kGoesOn;  // it may have been elected meanwhile
    if (has_new_log()) {
      release();
      saved = await_log();
      continue;
    }
    if (std::exchange(was_replica, false) && !server_.replication.is_replica.load()) {
      release();  // it was elected meanwhile, and has its predecessor's outbox to send
      await_stores();
      continue;
    }
    saved = check_outbox();
    if (saved.ok()) saved = save();
    if (saved.ok() && is_last_copy_ && !has_stored_all_) tell_of_lost_keys(server_);
    if (saved.ok()) return outcome;
  }
  log::warning("server",
               "the keys can't be saved, so the server keeps running: {}; to stop it anyway, send "
               "SHUTDOWN NOSAVE FORCE",
               saved.error());
  return Outcome::kGoesOn;
}

// The log may be about to write all keys: for the first time, or because its disk had failed. That
// needs the shards, so it comes first, and clients are served meanwhile.
Status Shutdown::await_log() {
  if (flags().force) return Ok{};
  const AppendOnlyLogState& aof = server_.aof;
  const int64_t until_ms = monotonic_clock_ms() + kDiskMostMs;
  while (aof.failed.load() && server_.lifecycle.shutdown_may_wait() &&
         monotonic_clock_ms() < until_ms)
    std::this_thread::sleep_for(kPoll);
  return keeper_.finish_first_compaction();
}

// Writes to maps with a store wait from here on. Without a log, backups that have stopped too must
// not keep the outbox from the store. Those that run confirm it well within kBackupsMostMs.
void Shutdown::begin_drain() {
  constexpr int64_t kBackupsMostMs = 200;
  if (std::exchange(drains_, true)) return;
  server_.stores.begin_drain(kAllSlots);
  if (!server_.aof.on.load())
    server_.backups.stores_wait_until_ms.store(monotonic_clock_ms() + kBackupsMostMs);
}

// If the log keeps the outbox, the stop does not wait for a store that is away. Afterwards no batch
// begins, and one that is under way gets a second to record its outcome (O26).
void Shutdown::await_stores() {
  constexpr int64_t kLoggedMostMs = 10'000, kUnloggedMostMs = 60'000;
  const bool is_logged = server_.aof.on.load();
  BatchesUnderWay& batches = server_.stores.batches;
  batches.is_stopping.store(false);
  await_outbox(is_logged ? kLoggedMostMs : kUnloggedMostMs, !is_logged);
  batches.is_stopping.store(true);
  batches.begin_wait(monotonic_clock_ms());
  while (batches.are_awaited(monotonic_clock_ms()) && server_.lifecycle.shutdown_may_wait())
    std::this_thread::sleep_for(kPoll);
}

void Shutdown::await_outbox(int64_t most_ms, bool waits_for_absent_store) {
  const Stores& stores = server_.stores;
  if (stores.all().empty()) return;
  begin_drain();
  const int64_t until_ms = monotonic_clock_ms() + most_ms;
  const auto is_away = [](const StorePointer& store) {
    return !store->stats().is_up || store->stats().is_fenced;
  };
  const auto has_unsent = [&] {
    return stores.unsent_keys() > 0 && !server_.replication.is_replica.load();
  };
  if (has_unsent()) log::info("server", "the shutdown waits until the stores have all writes");
  while (has_unsent() && monotonic_clock_ms() < until_ms && server_.lifecycle.shutdown_may_wait() &&
         (waits_for_absent_store || std::ranges::none_of(stores.all(), is_away))) {
    stores.wake_all();
    std::this_thread::sleep_for(kPoll);
  }
}

// An error: the stop would lose writes that a store has yet to get. REQUIRES: all shards are held.
Status Shutdown::check_outbox() {
  const int64_t keys = server_.stores.outbox_keys();
  if (keys == 0 || server_.aof.on.load() || server_.replication.is_replica.load()) return Ok{};
  const std::string lack = formatted("the stores lack {} writes, and no AOF has them", keys);
  const MutexLock lock(mutex_);
  if (server_.stores.unsent_keys() > 0 && !flags_.force && !flags_.nosave &&
      !server_.lifecycle.hurries())
    return Error{lack};
  log::warning("server", "{}", lack);
  return Ok{};
}

// Waits until the replicas have all answered writes, for at most shutdown-timeout.
void Shutdown::await_replicas() {
  int64_t most_ms = 0;
  {
    const OptionsReadGuard reads(server_.options);
    most_ms = server_.options.current().shutdown_timeout * 1000;
  }
  if (flags().now) return;
  replicator_.await_replicas(most_ms, [this] { return server_.lifecycle.shutdown_may_wait(); });
}

// kGoesOn: it was aborted.
Shutdown::Outcome Shutdown::await_shards() {
  Lifecycle& life = server_.lifecycle;
  life.set_phase(Phase::kStopping);
  all_shards_ = new AllShardsLock(server_);
  server_.loops[0]->post(all_shards_);
  const int64_t began_ms = monotonic_clock_ms();
  int64_t hurried_ms = 0;
  bool told = false;
  while (!all_shards_->wait(kPoll)) {
    const int64_t now_ms = monotonic_clock_ms();
    if (life.is_aborted()) return Outcome::kGoesOn;
    if (life.hurries() && hurried_ms == 0) hurried_ms = now_ms;
    if (hurried_ms != 0 && now_ms - hurried_ms >= kHurriedMostMs) {
      const MutexLock lock(mutex_);  // abort() looks at both under it
      is_final_ = !life.is_aborted();
      return is_final_ ? Outcome::kEndsAmidScripts : Outcome::kGoesOn;
    }
    if (!told && now_ms - began_ms >= kTellAfterMs) {
      log::info("server",
                "the shutdown waits for a script or a transaction; SHUTDOWN NOSAVE or a second "
                "Ctrl-C ends the server without it");
      told = true;
    }
  }
  const MutexLock lock(mutex_);  // abort() looks at the state under it
  if (life.is_aborted()) return Outcome::kGoesOn;
  life.set_phase(Phase::kLastSave);
  return Outcome::kEnds;
}

// CONFIG SET may have begun another log while the shards were awaited. It does not hold all keys
// yet, and can't while the shards are held.
bool Shutdown::has_new_log() {
  const MutexLock lock(mutex_);
  return server_.aof.on.load() && !keeper_.is_whole() && !flags_.force &&
         server_.lifecycle.shutdown_may_wait();
}

// The log comes first, since it takes less time: from then on a second Ctrl-C may end the process
// at once. An error: the server is to go on.
Status Shutdown::save() {
  const ShutdownFlags flags = this->flags();
  if (server_.lifecycle.is_replacing()) return Ok{};  // the files have the keys from before
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  const bool saves = (flags.save || !options.save.empty()) && !flags.nosave;
  // A replica with a bus could be elected later, and bring back what its master has overwritten.
  const bool may_be_outdated = server_.cluster.has_bus() && server_.replication.is_replica.load();
  const bool has_no_copy = !saves && !flags.nosave && !server_.aof.on.load();
  const bool wants_warm = *parse_duration_ms(options.warm_restart) > 0;
  const bool stays_warm = has_no_copy && wants_warm && !may_be_outdated;
  // The next start would load the dump.rdb of this run, and bring its old values back.
  const bool has_old_dump = has_no_copy && !options.is_written("save") &&
                            options.found.may_save_unasked() && saver_.is_dump_own();
  const bool renews = has_old_dump && !wants_warm;
  tell_of_last_step((saves || stays_warm || renews) && !server_.lifecycle.hurries(),
                    server_.aof.on.load());
  replicator_.note_end();
  Status saved = keeper_.settle();
  if (!saved.ok()) log::warning("aof", "cannot flush the AOF at shutdown: {}", saved.error());
  const bool is_logged = saved.ok() && keeper_.is_whole() && !server_.aof.lacks_keys.load();
  if ((saved.ok() || flags.force) && saves && !server_.lifecycle.hurries()) {
    const InterruptHandler exits(nullptr);
    saved = saver_.save();
    has_stored_all_ = saved.ok();
  }
  if (saved.ok() && stays_warm && !server_.lifecycle.hurries()) {
    const InterruptHandler exits(nullptr);
    has_stored_all_ = leave_warm_snapshot(server_);
  }
  if (saved.ok() && has_old_dump && !server_.lifecycle.hurries()) {
    const InterruptHandler exits(nullptr);
    if (renews) has_stored_all_ = saver_.save().ok();
    if (!renews || !has_stored_all_) saver_.retire_dump();
  }
  if (server_.aof.on.load()) has_stored_all_ = is_logged;
  return flags.force || flags.nosave || server_.lifecycle.hurries() ? Ok{} : std::move(saved);
}

void Shutdown::release() {
  server_.lifecycle.set_phase(Phase::kServing);
  if (all_shards_ != nullptr) std::exchange(all_shards_, nullptr)->unlock();
}

void Shutdown::go_on() {
  forget_stops();
  release();
  server_.backups.stores_wait_until_ms.store(INT64_MAX);
  server_.stores.batches.is_stopping.store(false);
  if (std::exchange(drains_, false)) server_.stores.end_drain(kAllSlots);
  replicator_.let_clients_write();
  answer(false);
}

void Shutdown::finish() {
  answer(true);
  if (all_shards_ != nullptr) std::exchange(all_shards_, nullptr)->unlock();
}

void Shutdown::answer(bool ends) {
  const MutexLock lock(mutex_);
  for (const Done& done : std::exchange(asked_, {})) done(ends);
  flags_ = {};
  is_attempting_ = false;
  is_final_ = ends;
  if (!ends) server_.lifecycle.reset_shutdown();
}

}  // namespace cobnut
