#include "store/writer_session.h"

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server_state/cluster.h"
#include "server_state/stores.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

constexpr int64_t kIdleMs = 100;
constexpr int64_t kSoonMs = 5;  // the sleep while waiting for this server, not for the store
constexpr int64_t kCheckEveryMs = 1000;
// A replica counts as missing if it has been silent, or has not reconnected, for this long. Both
// times allow for a replica that connects and acknowledges only once a second.
constexpr int64_t kReplicaSilenceMs = 2000, kReplicaReturnMs = 5000;
// After a planned failover, no other node can be promoted within this time.
constexpr int64_t kHandoverGapMs = 1000;
// A cluster master that finds the store's writer lock taken waits until its own master lease is
// renewed, and then takes the lock by force. A lease can be endless, so this caps the wait.
constexpr int64_t kClaimsMostMs = 60'000;
constexpr char kNameMayBeInUse[] =
    "the server that owns the archive may write to this store. If this one replaces it, send "
    "ARCHIVE AS SUCCESSOR";

}  // namespace

bool WriterSession::leads(uint64_t role_epoch) const {
  return !context_.stops.load() && server_.replication.role_epoch.load() == role_epoch &&
         server_.leads(monotonic_clock_ms());
}

std::optional<int64_t> WriterSession::prepare(uint64_t role_epoch) {
  if (!leads(role_epoch)) {
    // Closing the connections frees the writer lock for a successor.
    if (!context_.stops.load()) connections_.close();
    close();
    return server_.replication.is_replica.load() ? kIdleMs : kSoonMs;
  }
  const int64_t now_ms = monotonic_clock_ms();
  if (std::exchange(role_epoch_, role_epoch) != role_epoch) {
    role_began_ms_ = now_ms;
    is_role_judged_ = false;
    close();
    forces_next_fence_ = role_epoch != server_.stores.first_role_epoch || server_.cluster.has_bus();
    failures_ = 0;
    written_off_ = 0;
    context_.health.set_fenced(false);
  }
  if (!is_open()) close();
  if (connections_.has_second && !is_open_) return kSoonMs;
  return finish_takeover(role_epoch, now_ms) ? std::nullopt : std::optional(kSoonMs);
}

std::optional<int64_t> WriterSession::advance(uint64_t role_epoch) {
  const int64_t now_ms = monotonic_clock_ms();
  if (const std::optional<int64_t> wait_ms = hold_back()) return wait_ms;
  if (!is_open_) return open(role_epoch, now_ms);
  if (!check_gap(now_ms)) return kSoonMs;
  keep_alive(now_ms);
  return is_open_ ? std::nullopt : std::optional<int64_t>(0);
}

// ---- Taking over the keys and the outbox of the previous master (O6, O9)

bool WriterSession::has_unsent_entries() const {
  const MapNumber map = server_.maps.table()->find(context_.store.name);
  const OutboxUsage& load = server_.stores.outbox_of(map);
  return load.keys.load() > load.set_aside.load();
}

// Returns true if no more replicas are missing than at the last check (written_off_). Otherwise
// returns nullopt (keep waiting) before `until_ms`, and false from then on. A replica is missing if
// it has been silent since `heard_since_ms`, which may mean that it was promoted.
std::optional<bool> WriterSession::are_replicas_back(int64_t heard_since_ms, int64_t until_ms,
                                                     int64_t now_ms) {
  const size_t expected = server_.cluster.has_bus() ? 0 : context_.tenure.expected_replicas();
  const size_t missing =
      expected - std::min(expected, context_.tenure.replicas_heard_since(heard_since_ms));
  if (missing > written_off_ && now_ms < until_ms) return std::nullopt;
  const bool has_lost_more = missing > written_off_;
  written_off_ = missing;
  return !has_lost_more;
}

// Decides whether this node, which has just become the master, can trust its keys and its outbox.
// Returns nullopt while it waits for its replicas, whose return shows that none was promoted.
std::optional<Takeover> WriterSession::judge_role(uint64_t role_epoch, int64_t now_ms) {
  const Stores& stores = server_.stores;
  if (role_epoch != stores.first_role_epoch) {
    const Succession succession = stores.promotion_in(role_epoch).succession;
    const MapTablePointer maps = server_.maps.table();
    const bool is_backed = ((*maps)[maps->find(context_.store.name)].awaits & kAwaitsBackups) != 0;
    const bool has_all =
        succession == Succession::kAll || (succession == Succession::kBacked && is_backed);
    return Takeover{.stale_reason = has_all ? Bytes() : outdated::kPromoted};
  }
  if (!context_.tenure.was_current()) return Takeover{.stale_reason = outdated::kOldLog};
  const MapNumber map = server_.maps.table()->find(context_.store.name);
  if (!stores.has_all_changes && stores.outbox_of(map).keys.load() == 0) return Takeover{};
  const std::optional<bool> are_back =
      are_replicas_back(INT64_MIN, role_began_ms_ + kReplicaReturnMs, now_ms);
  if (!are_back) return std::nullopt;
  return *are_back ? Takeover{.keeps_keys = stores.has_all_changes}
                   : Takeover{.stale_reason = outdated::kReplaced};
}

bool WriterSession::finish_takeover(uint64_t role_epoch, int64_t now_ms) {
  if (!is_role_judged_) {
    pending_takeover_ = judge_role(role_epoch, now_ms);
    if (!pending_takeover_) return false;
    is_role_judged_ = true;
    attempt_log.inherit(role_epoch, pending_takeover_->stale_reason.empty());
    inherited_number_ = server_.stores.last_number();
  }
  if (!pending_takeover_) return true;
  context_.store.progress.taken_over.store(UINT64_MAX);
  if (!take_over(context_, role_epoch, *pending_takeover_, attempts) ||
      !attempt_log.write(role_epoch))
    return false;
  // If take_over() has dead-lettered outdated writes, wait until the AOF has that on disk. After
  // note_takeover(), a restart would send any write that the AOF still shows as pending.
  const bool awaits_disk =
      !pending_takeover_->stale_reason.empty() && server_.aof.gates_replies.load();
  const uint64_t position = awaits_disk ? server_.aof.log->appended() : 0;
  while (server_.aof.must_wait(position) && leads(role_epoch))
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  if (!leads(role_epoch)) return false;
  context_.tenure.note_takeover(context_.store, role_epoch);
  pending_takeover_.reset();
  context_.store.progress.taken_over.store(role_epoch);
  context_.store.note_change();
  return true;
}

void WriterSession::recover_outbox() {
  if (is_role_judged_ && !pending_takeover_) pending_takeover_ = Takeover{.keeps_keys = true};
}

void WriterSession::suspect_other_writer(uint64_t last_order) {
  pending_takeover_ = Takeover{.stale_reason = outdated::kReplaced, .stale_until = last_order};
  context_.store.progress.taken_over.store(UINT64_MAX);
}

// Checks that no replica was promoted while the store was disconnected, since such a replica may
// have written newer rows. Returns false if no batch may be sent yet. With unsent write-behinds,
// each replica must answer again after the reconnect. Without them, it is enough that each replica
// has answered recently, which spares clients the wait.
bool WriterSession::check_gap(int64_t now_ms) {
  if (gap_ended_ms_ == 0) return true;
  const bool waits = context_.store.source.write == StoreWrite::kBehind && has_unsent_entries();
  const std::optional<bool> are_back =
      waits ? are_replicas_back(gap_ended_ms_, gap_ended_ms_ + kReplicaReturnMs, now_ms)
            : are_replicas_back(now_ms - kReplicaSilenceMs, now_ms, now_ms);
  if (!are_back) return false;
  gap_ended_ms_ = 0;
  if (!*are_back) suspect_other_writer();
  return *are_back;
}

// ---- Fencing: locking other servers out of the store (O7)

void WriterSession::take_by_force() {
  is_ordered_ = context_.health.is_fenced() && rights() != StoreRights::kNone;
  forces_next_fence_ |= is_ordered_;
  failures_ = 0;
}

StoreRights WriterSession::rights() const {
  const StoreRights rights = store_rights_of(server_.archive);
  return is_ordered_ && rights == StoreRights::kFreeNames ? StoreRights::kAll : rights;
}

// Keeps a restored or staging copy of a server from taking the original's writer lock. Returns how
// long to sleep, or nullopt if this server may write. With the right kFreeNames, a copy may take
// the lock if it is free. Once the copy has found it taken, it stops trying, because the lock would
// also be free while the original restarts.
std::optional<int64_t> WriterSession::hold_back() {
  const StoreRights now = rights();
  if (now == StoreRights::kAll) is_name_taken_ = false;
  const bool may_be_in_use = !is_open_ && (is_name_taken_ || !link_.knows_claims());
  if (now == StoreRights::kAll || (now != StoreRights::kNone && !may_be_in_use)) {
    context_.health.set_held_back(nullptr);
    return std::nullopt;
  }
  answer_columns(context_.columns.asked());
  if (now == StoreRights::kUnknown) return kSoonMs;
  context_.health.set_held_back(now == StoreRights::kNone ? kCopyWritesNoStore : kNameMayBeInUse);
  if (is_open_) connections_.close();  // This frees the writer lock.
  close();
  if (std::exchange(was_held_back_, true)) return kIdleMs;
  // Another server may now write to the store, which would make this node's keys outdated.
  if (!server_.cluster.has_bus()) suspect_other_writer();
  wake_loader_();
  return 0;
}

std::optional<int64_t> WriterSession::open(uint64_t role_epoch, int64_t now_ms) {
  Store& store = context_.store;
  // Some requests may wait for the table's column names to be read again. Connecting may take long,
  // so those requests go on with the names that are already known.
  answer_columns(context_.columns.asked());
  // After another server was found to hold the store's writer lock, this server waits for MAP.STORE
  // RETRY. Only a server that has never had the lock, and has no replicas, keeps trying.
  const bool was_fenced = context_.health.is_fenced();
  const bool is_newcomer = number_ == 0 && context_.tenure.expected_replicas() == 0;
  if (was_fenced && !forces_next_fence_ && !is_newcomer) return kIdleMs;
  if (server_.hands_over()) return kSoonMs;
  // The reconnect back-off is capped at one second, so that waiting writes resume soon. The cap is
  // lifted (is_patient) if nobody waits for the writes, and failing loads confirm the outage.
  const bool is_patient = store.source.write == StoreWrite::kBehind && !server_.stores.drains() &&
                          context_.health.is_failing(StoreHealth::kLoads);
  const int64_t pause_ms = std::min<int64_t>(back_off_ms(failures_), is_patient ? INT64_MAX : 1000);
  if (now_ms < failed_ms_ + pause_ms) return std::min(failed_ms_ + pause_ms - now_ms, kIdleMs);
  // Right after a planned failover, no other node can have been the master and written to the
  // store. So this node need not wait for the old master to return as a replica (check_gap()).
  const bool follows_handover =
      forces_next_fence_ && now_ms - role_began_ms_ < kHandoverGapMs &&
      server_.stores.promotion_in(role_epoch).succession == Succession::kAll;
  StoreLink::Claim claim = StoreLink::Claim::kFree;
  const bool only_if_free = rights() != StoreRights::kAll;
  if (const MaybeStoreFailure failed = fence(only_if_free, &claim)) {
    is_name_taken_ = only_if_free && failed->kind == StoreFailure::Kind::kFenced;
    if (!is_name_taken_) fail(*failed);
    return 0;
  }
  const bool was_locked_out = std::exchange(was_held_back_, false) || was_fenced;
  is_ordered_ = false;
  is_open_ = true;
  number_++;
  number_at_open_ = server_.stores.last_number();
  refused_until_ms_ = 0;
  if (was_locked_out) pending_takeover_ = Takeover{};
  if (!server_.cluster.has_bus() && !was_locked_out) {
    // kUsed means that the lock's last holder had another server id. But on the first connect after
    // a change of host, port or directory (has_moved()), that may be this server's former id.
    const bool is_used =
        claim == StoreLink::Claim::kUsed && (number_ > 1 || !context_.tenure.has_moved());
    if (is_used) suspect_other_writer();
    const bool has_gap = !is_used && claim != StoreLink::Claim::kKept && !follows_handover;
    gap_ended_ms_ = has_gap ? monotonic_clock_ms() : 0;
  }
  if (pending_takeover_) store.progress.taken_over.store(UINT64_MAX);
  context_.health.set_fenced(false);
  catalog_due_us_ = 0;
  look_at_catalog();
  look_at_columns();
  store.progress.fenced_role_epoch.store(role_epoch);
  wake_loader_();
  return 0;  // The next prepare() checks the master lease, which may have ended meanwhile.
}

// Takes the map's lock in the store: by CLAIM, which fails if another server holds it, or by FENCE,
// which takes it by force. A user's own store program does not know CLAIM, but its answer to PING
// may say that another server holds the lock.
MaybeStoreFailure WriterSession::fence(bool only_if_free, StoreLink::Claim* claim) {
  const Store& store = context_.store;
  const bool is_node = server_.cluster.has_bus();
  // The lock's name is the map's name plus a suffix. In a sharded cluster, the suffix is the
  // replica set's id. A failover group without slots uses the same suffix as a standalone server,
  // so that the group locks out the standalone server that it replaces.
  fence_name_ =
      store.name + " " +
      (server_.cluster.shows_slots() ? server_.cluster.cluster->view()->myself().replica_set_id
                                     : store.source.writer);
  if (link_.has_lost_name()) link_.forget_name();
  const bool claims = (!forces_next_fence_ || only_if_free) && link_.knows_claims();
  if (!claims && !forces_next_fence_ && number_ > 0 && !is_node) {
    MaybeStoreFailure failed = link_.ping();
    if (failed && failed->kind == StoreFailure::Kind::kFenced) return failed;
  }
  const std::string& owner = context_.tenure.owner();
  MaybeStoreFailure failed =
      claims ? link_.claim(fence_name_, owner, claim) : link_.fence(fence_name_, owner);
  if (!failed) forces_next_fence_ = false;
  return failed;
}

// Only PostgreSQL and MySQL get a second connection. SQLite has one lock for all writes, and the
// other stores cannot let two connections share the map's writer lock.
bool WriterSession::join_second() {
  if (!link_.knows_claims() || context_.store.source.kind == "sqlite") return false;
  const MaybeStoreFailure failed =
      is_open_ ? second_.join(fence_name_, context_.tenure.owner()) : MaybeStoreFailure();
  if (failed)
    context_.health.note_error("there is no second session beside a slow write: " + failed->cause);
  return !failed;
}

void WriterSession::keep_alive(int64_t now_ms) {
  const bool is_asked = !context_.columns.has_answered(context_.columns.asked());
  if (!is_asked && now_ms - checked_ms_ < kCheckEveryMs) return;
  if (context_.store.has_hashes) {
    look_at_columns();
  } else if (link_.knows_claims()) {
    const MaybeStoreFailure failed = link().ping();
    if (failed) fail(*failed);
  }
  look_at_catalog();
  checked_ms_ = monotonic_clock_ms();
  if (!is_open_) return;
  if (!has_unsent_entries()) failures_ = 0;
  context_.health.note_session(!has_unsent_entries());
}

bool WriterSession::look_at_columns() {
  if (!context_.store.has_hashes || !is_open_) return false;
  const uint64_t query = context_.columns.asked();
  std::optional<std::vector<std::string>> names;
  const MaybeStoreFailure failed = link().columns(&names);
  const bool has_changed = names && context_.columns.set(*names);
  if (has_changed) {  // Reread the catalog now, to learn the defaults of any new columns.
    catalog_due_us_ = 0;
    look_at_catalog();
  }
  answer_columns(query);
  if (failed && failed->ends_session()) fail(*failed);
  return has_changed;
}

// The longer the SQL catalog takes to read, the less often it is read, to save the writer's time.
void WriterSession::look_at_catalog() {
  constexpr int64_t kPauseFactor = 30, kPauseMostUs = 10'000'000;
  const int64_t began_us = monotonic_clock_us();
  if (!is_open_ || !link_.knows_claims() || began_us < catalog_due_us_) return;
  TableCatalog catalog;
  const MaybeStoreFailure failed = link().catalog(&catalog);
  if (!failed) context_.store.set_catalog(std::move(catalog));
  if (failed && failed->ends_session()) fail(*failed);
  const int64_t now_us = monotonic_clock_us();
  const int64_t all_maps_us = static_cast<int64_t>(connections_.maps) * (now_us - began_us);
  catalog_due_us_ = now_us + std::min(kPauseFactor * all_maps_us, kPauseMostUs);
}

void WriterSession::answer_columns(uint64_t query) {
  if (context_.columns.has_answered(query)) return;
  context_.columns.note_answered(query);
  context_.store.note_change();
}

// ---- failures

// If the writer has two connections, both are closed. That ends both database sessions, so no batch
// still runs in one of them when the writer lock is claimed again.
void WriterSession::close() {
  if (std::exchange(is_open_, false) && connections_.has_second) connections_.close();
}

void WriterSession::end(const StoreFailure& failure) {
  close();
  if (failure.kind == StoreFailure::Kind::kFenced) return fail(failure);
  failures_++;
  failed_ms_ = monotonic_clock_ms();
}

bool WriterSession::survives() {
  if (!is_open_) return false;
  if (const MaybeStoreFailure failed = link().ping()) end(*failed);
  return is_open_;
}

void WriterSession::fail(const StoreFailure& failure) {
  close();
  failures_++;
  failed_ms_ = monotonic_clock_ms();
  const bool is_fenced = failure.kind == StoreFailure::Kind::kFenced;
  if (is_fenced) step_down();
  if (!context_.stops.load() && (!is_fenced || server_.cluster.has_bus()))
    context_.health.note_failure(StoreHealth::kWrites, StoreHealth::Operation::kSession,
                                 failure.cause);
  wake_loader_();
}

// Called when another server holds the store's writer lock. A standalone server stops writing. A
// node of a cluster or failover group keeps trying. If it is still the master after its current
// lease has ended, the lock's holder must be a former master, so the next try forces the lock.
void WriterSession::step_down() {
  if (server_.cluster.has_bus()) {
    if (refused_until_ms_ == 0) {
      refused_until_ms_ =
          std::min(server_.cluster.serves_until_ms.load(), failed_ms_ + kClaimsMostMs);
    }
    forces_next_fence_ |= failed_ms_ > refused_until_ms_;
  } else if (!context_.health.is_fenced()) {
    suspect_other_writer();
    context_.health.set_fenced(true);
  }
}

}  // namespace cobnut::store
