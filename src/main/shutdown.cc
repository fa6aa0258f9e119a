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
#include "base/log.h"
#include "cluster/runtime/bus_thread.h"
#include "config/option_table.h"
#include "executor/locks/all_shards_lock.h"
#include "main/signals.h"
#include "main/valkey_successor.h"

namespace cobnut {
namespace {

constexpr std::chrono::milliseconds kPoll{5};
constexpr int64_t kDiskMostMs = 5000;     // that a disk which has failed may take to work again
constexpr int64_t kHurriedMostMs = 1000;  // that scripts and transactions have when it hurries
constexpr int64_t kTellAfterMs = 1000;    // that a stop waits for scripts

const std::bitset<kSlots> kAllSlots = ~std::bitset<kSlots>();

// Signals that came while the server tried to stop asked for the same stop.
void forget_stops() {
  sigset_t stops;
  sigemptyset(&stops);
  sigaddset(&stops, SIGTERM);
  const timespec at_once{};
  while (sigtimedwait(&stops, nullptr, &at_once) > 0) {
  }
}

StopWish wish_of_signal(Server& server, int signal) {
  const ReadsOptions reads(server.options);
  const Options& options = server.options.current();
  const Bytes words = signal == SIGINT ? options.shutdown_on_sigint : options.shutdown_on_sigterm;
  StopWish wish;
  for (const std::string& word : split_words(words)) wish.add(word);
  return wish;
}

void tell_of_lost_keys(const Server& server) {
  unsigned long long keys = 0;
  for (const Shard* shard : server.shards) keys += shard->keyspace.stats().keys.get();
  log::warning("server",
               "%llu keys are lost with this stop: they are in no file, and no other node of this "
               "group is known to have them",
               keys);
}

}  // namespace

Ending::Ending(Server& server, DumpSaver& saver, data_log::LogKeeper& keeper,
               replication::Replicator& replicator, cluster::BusThread* bus)
    : server_(server), saver_(saver), keeper_(keeper), replicator_(replicator), bus_(bus) {
  server.shutdown = [this](const StopWish& wish, Done done) { ask(wish, std::move(done)); };
  server.abort_shutdown = [this] { return abort(); };
}

// ---- any thread

void Ending::ask(const StopWish& wish, Done done) {
  const MutexLock lock(mutex_);
  if (over_) return done(true);
  wish_.add(wish);
  asked_.push_back(std::move(done));
  if (wish.nosave && (runs_ || !wish.failover)) server_.lifecycle.hurry();
  if (!runs_) kill(getpid(), SIGTERM);
}

bool Ending::abort() {
  const MutexLock lock(mutex_);
  const Phase phase = server_.lifecycle.phase();
  if (over_ || phase == Phase::kLastSave || (!runs_ && asked_.empty())) return false;
  server_.lifecycle.abort();
  return true;
}

// ---- the main thread

StopWish Ending::wish() {
  const MutexLock lock(mutex_);
  return wish_;
}

Ending::Outcome Ending::attempt(int signal) {
  const StopWish of_signal = wish_of_signal(server_, signal);
  {
    const MutexLock lock(mutex_);
    runs_ = true;
    if (asked_.empty()) wish_ = of_signal;  // else SHUTDOWN has raised the signal
  }
  if (is_unsafe()) return answer(false), Outcome::kGoesOn;
  is_last_copy_ = false;
  hand_over();
  if (wish().nosave) server_.lifecycle.hurry();
  replicator_.stop_loading();
  if (server_.data_log.failed.load()) keeper_.begin_cycle();  // tries the disk at once
  const Outcome outcome = try_to_end();
  if (outcome == Outcome::kGoesOn) go_on();
  return outcome;
}

bool Ending::is_unsafe() {
  const StopWish asked = wish();
  if (!asked.safe || asked.force || bus_ == nullptr || !owns_slots(server_)) return false;
  log::warning("server",
               "a safe shutdown is refused, since this master has slots: send CLUSTER FAILOVER to "
               "a replica first, or send SHUTDOWN FORCE");
  return true;
}

// A master of a cluster may let a replica take over first. Clients are served meanwhile. Without a
// log the outbox goes before that: if all nodes stop, no successor will send it, and this master
// soon loses its lease.
void Ending::hand_over() {
  constexpr int64_t kHeadStartMs = 2000;  // the drain goes on beside the handover after that
  const StopWish asked = wish();
  if (bus_ == nullptr || (!asked.failover && (asked.now || asked.nosave))) return;
  const OnInterrupt hurries(&server_.lifecycle);
  if (!server_.data_log.on.load()) await_outbox(kHeadStartMs, false);
  is_last_copy_ = bus_->hand_over(asked.failover);
  if (asked.failover && owns_slots(server_)) hand_over_to_valkey(server_, replicator_);
}

Ending::Outcome Ending::try_to_end() {
  const OnInterrupt hurries(&server_.lifecycle);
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
               "the keys can't be saved, so the server goes on: %s; to stop it all the "
               "same, send SHUTDOWN NOSAVE FORCE",
               saved.error().c_str());
  return Outcome::kGoesOn;
}

// The log may be about to write all keys: for the first time, or because its disk had failed. That
// needs the shards, so it comes first, and clients are served meanwhile.
Status Ending::await_log() {
  if (wish().force) return Ok{};
  const AppendOnlyLogState& data_log = server_.data_log;
  const int64_t until_ms = monotonic_clock_ms() + kDiskMostMs;
  while (data_log.failed.load() && server_.lifecycle.is_patient() &&
         monotonic_clock_ms() < until_ms)
    std::this_thread::sleep_for(kPoll);
  return keeper_.finish_first_cycle();
}

// Writes to maps with a store wait from here on. Without a log, backups that have stopped too must
// not keep the outbox from the store. Those that run confirm it well within kBackupsMostMs.
void Ending::begin_drain() {
  constexpr int64_t kBackupsMostMs = 200;
  if (std::exchange(drains_, true)) return;
  server_.stores.begin_drain(kAllSlots);
  if (!server_.data_log.on.load())
    server_.backups.stores_wait_until_ms.store(monotonic_clock_ms() + kBackupsMostMs);
}

// If the log keeps the outbox, the stop does not wait for a store that is away.
void Ending::await_stores() {
  constexpr int64_t kLoggedMostMs = 10'000, kUnloggedMostMs = 60'000;
  const bool is_logged = server_.data_log.on.load();
  await_outbox(is_logged ? kLoggedMostMs : kUnloggedMostMs, !is_logged);
}

void Ending::await_outbox(int64_t most_ms, bool waits_for_absent_store) {
  const Stores& stores = server_.stores;
  if (stores.all().empty()) return;
  begin_drain();
  const int64_t until_ms = monotonic_clock_ms() + most_ms;
  const auto is_away = [](const StorePointer& store) {
    return !store->facts().is_up || store->facts().is_fenced;
  };
  const auto has_unsent = [&] {
    return stores.unsent_keys() > 0 && !server_.replication.is_replica.load();
  };
  if (has_unsent()) log::info("server", "the stop waits until the stores have all writes");
  while (has_unsent() && monotonic_clock_ms() < until_ms && server_.lifecycle.is_patient() &&
         (waits_for_absent_store || std::ranges::none_of(stores.all(), is_away))) {
    stores.wake_all();
    std::this_thread::sleep_for(kPoll);
  }
}

// An error: the stop would lose writes that a store has yet to get. REQUIRES: all shards are held.
Status Ending::check_outbox() {
  const int64_t keys = server_.stores.outbox_keys();
  if (keys == 0 || server_.data_log.on.load() || server_.replication.is_replica.load()) return Ok{};
  const std::string lack =
      "the stores lack " + std::to_string(keys) + " writes, and no log has them";
  const MutexLock lock(mutex_);
  if (server_.stores.unsent_keys() > 0 && !wish_.force && !wish_.nosave &&
      !server_.lifecycle.hurries())
    return Error{lack};
  log::warning("server", "%s", lack.c_str());
  return Ok{};
}

// They have what clients were told, as far as shutdown-timeout allows.
void Ending::await_replicas() {
  int64_t most_ms = 0;
  {
    const ReadsOptions reads(server_.options);
    most_ms = server_.options.current().shutdown_timeout * 1000;
  }
  if (wish().now) return;
  replicator_.await_replicas(most_ms, [this] { return server_.lifecycle.is_patient(); });
}

// kGoesOn: it was aborted.
Ending::Outcome Ending::await_shards() {
  Lifecycle& life = server_.lifecycle;
  life.enter(Phase::kStopping);
  hold_ = new ShardsHold(server_);
  server_.loops[0]->post(hold_);
  const int64_t began_ms = monotonic_clock_ms();
  int64_t hurried_ms = 0;
  bool told = false;
  while (!hold_->wait(kPoll)) {
    const int64_t now_ms = monotonic_clock_ms();
    if (life.is_aborted()) return Outcome::kGoesOn;
    if (life.hurries() && hurried_ms == 0) hurried_ms = now_ms;
    if (hurried_ms != 0 && now_ms - hurried_ms >= kHurriedMostMs) {
      const MutexLock lock(mutex_);  // abort() looks at both under it
      over_ = !life.is_aborted();
      return over_ ? Outcome::kEndsAmidScripts : Outcome::kGoesOn;
    }
    if (!told && now_ms - began_ms >= kTellAfterMs) {
      log::info("server",
                "the stop waits for a script or a transaction; SHUTDOWN NOSAVE or a second Ctrl-C "
                "ends the server without it");
      told = true;
    }
  }
  const MutexLock lock(mutex_);  // abort() looks at the state under it
  if (life.is_aborted()) return Outcome::kGoesOn;
  life.enter(Phase::kLastSave);
  log::info("server", "the last save begins: commands that need a key wait");
  return Outcome::kEnds;
}

// CONFIG SET may have begun another log while the shards were awaited. It does not hold all keys
// yet, and can't while the shards are held.
bool Ending::has_new_log() {
  const MutexLock lock(mutex_);
  return server_.data_log.on.load() && !keeper_.is_whole() && !wish_.force &&
         server_.lifecycle.is_patient();
}

// The log comes first, since it takes less time: from then on a second Ctrl-C may end the process
// at once. An error: the server is to go on.
Status Ending::save() {
  const StopWish wish = this->wish();
  if (server_.lifecycle.is_replacing()) return Ok{};  // the files have the keys from before
  const ReadsOptions reads(server_.options);
  replicator_.note_end();
  Status saved = keeper_.settle();
  if (!saved.ok()) log::warning("log", "at the end: %s", saved.error().c_str());
  const bool is_logged = saved.ok() && keeper_.is_whole() && !server_.data_log.lacks_keys.load();
  const bool saves = wish.save || !server_.options.current().save.empty();
  if ((saved.ok() || wish.force) && saves && !wish.nosave && !server_.lifecycle.hurries()) {
    const OnInterrupt exits(nullptr);
    saved = saver_.save();
    has_stored_all_ = saved.ok();
  }
  if (server_.data_log.on.load()) has_stored_all_ = is_logged;
  return wish.force || wish.nosave || server_.lifecycle.hurries() ? Ok{} : std::move(saved);
}

void Ending::release() {
  server_.lifecycle.enter(Phase::kServing);
  if (hold_ != nullptr) std::exchange(hold_, nullptr)->let_go();
}

void Ending::go_on() {
  release();
  server_.backups.stores_wait_until_ms.store(INT64_MAX);
  if (std::exchange(drains_, false)) server_.stores.end_drain(kAllSlots);
  replicator_.let_clients_write();
  answer(false);
}

void Ending::finish() {
  answer(true);
  if (hold_ != nullptr) std::exchange(hold_, nullptr)->let_go();
}

void Ending::answer(bool ends) {
  const MutexLock lock(mutex_);
  for (const Done& done : std::exchange(asked_, {})) done(ends);
  wish_ = {};
  runs_ = false;
  over_ = ends;
  if (ends) return;
  server_.lifecycle.forget_wishes();
  forget_stops();
}

}  // namespace cobnut
