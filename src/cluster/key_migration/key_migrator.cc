#include "cluster/key_migration/key_migrator.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/locks/shard_guard.h"
#include "server_state/cluster.h"

namespace cobnut {
namespace {

constexpr size_t kMigrateLinksMax = 16;
constexpr int64_t kLinkIdleMs = 10'000;  // a link that is idle for this long is closed
// The thread checks this often for idle links, and retries sending stray keys.
constexpr int64_t kMigratorTickMs = 1000;
constexpr size_t kStrayKeys = 1024;  // most stray keys that one migration sends
constexpr int64_t kStrayTimeoutMs = 2000;
constexpr int64_t kWarnEveryMs = 60'000;
// The thread pauses this long between two migrations, so that waiting commands get their turn.
constexpr std::chrono::milliseconds kBreak{1};

}  // namespace

KeyMigrator::KeyMigrator(Server& server) : server_(server) { server.cluster.migrator = this; }

Status KeyMigrator::wake() {
  if (worker_.is_stopping()) return Error{"the server stops"};
  worker_.wake();
  if (worker_.is_running()) return Ok{};
  return worker_.start("migrator", [this] { work(); });
}

void KeyMigrator::submit(KeyMigration migration, Done done) {
  const MutexLock lock(mutex_);
  if (const Status woken = wake(); !woken.ok())
    return done({.error = "ERR MIGRATE cannot begin: " + woken.error()});
  queue_.emplace_back(std::move(migration), std::move(done));
}

void KeyMigrator::send_strays(uint16_t slot) {
  const Options& options = server_.options.current();
  const MutexLock lock(mutex_);
  strays_[slot] = {.to = {.from = options.bind_source_addr, .timeout_ms = kStrayTimeoutMs},
                   .login = login_at_nodes(options),
                   .if_exists = KeyMigration::IfExists::kKeepsTarget,
                   .role_epoch = server_.replication.role_epoch.load()};
  strays_due_ms_ = 0;
  if (const Status woken = wake(); !woken.ok())
    log::warning("cluster", "keys of slot {} stay on this node: {}", slot, woken.error());
}

bool KeyMigrator::has_strays() {
  const MutexLock lock(mutex_);
  return !strays_.empty();
}

void KeyMigrator::note_setslot(const admin_request::SetSlot& request) {
  const MutexLock lock(mutex_);
  if (request.how == admin_request::SetSlot::How::kStable && !wake().ok()) return;
  if (splits_.note(request)) worker_.wake();
}

// A look that is due comes before the queue, and a migration without keys does nothing.
void KeyMigrator::after_looks(std::function<void()> done) {
  submit({}, [done = std::move(done)](const KeyMigrationResult&) { done(); });
}

void KeyMigrator::count_closed(bool closes) {
  const MutexLock lock(mutex_);
  closings_ += closes ? 1 : -1;
  server_.pauses.set(PauseReason::kClosedSlots, closings_ > 0);
}

void KeyMigrator::end() {
  MutexLock lock(mutex_);  // Nothing joins the queue or starts the thread after this request.
  worker_.request_stop();
  lock.unlock();
  worker_.stop();
}

// ---- the migrator's thread

void KeyMigrator::work() {
  MutexLock lock(mutex_);
  while (!worker_.is_stopping() || !queue_.empty()) {
    const int64_t look_in_ms = splits_.due_ms() - monotonic_clock_ms();
    if (!worker_.is_stopping() && look_in_ms <= 0) {
      lock.unlock();
      splits_.look();
      lock.lock();
    } else if (!worker_.is_stopping() && !strays_.empty() &&
               monotonic_clock_ms() >= strays_due_ms_) {
      lock.unlock();
      retry_strays();
      lock.lock();
    } else if (!queue_.empty()) {
      const auto [migration, done] = std::move(queue_.front());
      queue_.pop_front();
      const bool has_more = !queue_.empty();
      lock.unlock();
      done(run(migration));
      if (has_more) std::this_thread::sleep_for(kBreak);
      lock.lock();
    } else {
      lock.unlock();
      worker_.wait_for(std::chrono::milliseconds(std::min(look_in_ms, kMigratorTickMs)));
      drop_links();
      lock.lock();
    }
  }
}

KeyMigrationResult KeyMigrator::run(const KeyMigration& migration) {
  const auto gives_up = [this] { return worker_.is_stopping(); };
  BlockingLink& link =
      links_.try_emplace({migration.to.host, migration.to.port}, gives_up).first->second;
  KeyMigrationResult end = migrate(server_, migration, link);
  link.used_ms = monotonic_clock_ms();
  drop_links();
  return end;
}

void KeyMigrator::drop_links() {
  const int64_t idle_from_ms = monotonic_clock_ms() - kLinkIdleMs;
  const auto used_ms = [](const auto& entry) { return entry.second.used_ms; };
  std::erase_if(links_, [&](const auto& entry) {
    return !entry.second.is_open() || used_ms(entry) < idle_from_ms;
  });
  if (links_.size() > kMigrateLinksMax) links_.erase(std::ranges::min_element(links_, {}, used_ms));
  link_count_.store(links_.size());
}

void KeyMigrator::retry_strays() {
  MutexLock lock(mutex_);
  for (auto at = strays_.begin(); at != strays_.end();) {  // only this thread erases one
    const auto [slot, migration] = *at;
    lock.unlock();
    const Status sent = send_strays_now(slot, migration);
    if (!sent.ok() && monotonic_clock_ms() >= warns_from_ms_) {
      warns_from_ms_ = monotonic_clock_ms() + kWarnEveryMs;
      log::warning("cluster",
                   "keys of slot {} are still here, and will be sent to its new owner again: {}",
                   slot, log::error_reply(sent.error(), sent.error().size()));
    }
    lock.lock();
    at = sent.ok() ? strays_.erase(at) : std::next(at);
  }
  strays_due_ms_ = monotonic_clock_ms() + kMigratorTickMs;
}

// Sends the slot's stray keys to its owner. Returns Ok when no key of the slot is a stray any more.
Status KeyMigrator::send_strays_now(uint16_t slot, KeyMigration migration) {
  const size_t shard = server_.shards.index_of_slot(slot);
  for (; server_.replication.role_epoch.load() == migration.role_epoch;
       std::this_thread::sleep_for(kBreak)) {
    migration.keys.clear();
    with_shard(server_, shard, [&] {
      const SlotState state = server_.cluster.slots.state(slot);
      if (is_owned(state) || state == SlotState::kImporting) return;
      server_.shards[shard]->keyspace.reader(0).for_each_in_slot(
          slot, kStrayKeys, [&](Bytes name, const Entry&) { migration.keys.emplace_back(name); });
    });
    if (migration.keys.empty()) return Ok{};
    const std::shared_ptr<const ClusterView> view = server_.cluster.cluster->view();
    const NodeView* const owner = view->owner_of(slot);
    if (owner == nullptr || owner->ip.empty()) return Error{"its address is not known"};
    migration.to.host = owner->ip;
    migration.to.tls = server_.tls.get().cluster;
    migration.to.port = owner->port_for(migration.to.tls != nullptr);
    if (const KeyMigrationResult end = run(migration); !end.error.empty()) return Error{end.error};
  }
  log::warning("cluster", "keys that were left in slot {} are lost: this node is a replica now",
               slot);
  return Ok{};
}

}  // namespace cobnut
