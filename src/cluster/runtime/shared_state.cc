#include "cluster/runtime/shared_state.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/random.h"

namespace cobnut::cluster {
namespace {

constexpr char kDoesNotRun[] = "ERR The cluster bus does not run: the server starts or stops";
// At most this many heartbeats, of 3 to 13 KB each, may wait while the shards apply a change.
// Pub/sub messages do not count, because Channels limits them.
constexpr size_t kWaitingSendsMax = 10'000;

}  // namespace

SharedState::SharedState(const BusSettings& settings, const ClusterView* saved)
    : state_(settings, secure_random(), saved),
      settings_(settings),
      view_(std::make_shared<const ClusterView>(state_.view())) {}

void SharedState::load() {
  const MutexLock lock(mutex_);
  runs_ = true;
  step_locked(input::Load{});
}

void SharedState::start(input::Start start) {
  const MutexLock lock(mutex_);
  runs_ = true;
  step_locked(std::move(start));
  step_settings();  // CONFIG SET may have changed them while the data were being loaded
  actions_.saves = true;
}

void SharedState::stop() {
  MutexLock lock(mutex_);
  runs_ = false;
  actions_ = {};
  const auto requests = std::exchange(requests_, {});
  lock.unlock();
  for (const auto& [ticket, done] : requests) done({true, kDoesNotRun});
}

// ---- inputs

void SharedState::step_locked(const Input& input) {
  if (!runs_) return;
  state_.step(input, timestamp_at(monotonic_clock_ms()), &actions_);
  view_is_old_ |= std::exchange(actions_.changes_view, false);
  has_stepped_ = has_work_ = true;
}

void SharedState::step(const Input& input) {
  const MutexLock lock(mutex_);
  step_locked(input);
}

bool SharedState::receive(const input::Received& received) {
  const MutexLock lock(mutex_);
  if (!in_transaction_) step_locked(received);
  return !in_transaction_;
}

void SharedState::tick(input::Tick tick) {
  const MutexLock lock(mutex_);
  if (in_transaction_) return;
  const bool gets_master = actions_.role ? !actions_.role->is_master : changes_role_ && !is_master_;
  if (gets_master) {  // the tick still describes the stream of the previous master
    tick.offset = 0;
    tick.link_down_ms = kForever;
  }
  step_locked(tick);
  view_is_old_ = true;
  if (awaits_shards()) limit_waiting_sends();
}

LinkId SharedState::new_link_id() {
  const MutexLock lock(mutex_);
  return state_.new_link_id();
}

void SharedState::administer(AdminRequest request, Cluster::Done done) {
  MutexLock lock(mutex_);
  if (!runs_) {
    lock.unlock();
    return done({true, kDoesNotRun});
  }
  requests_.emplace(++last_ticket_, std::move(done));
  step_locked(input::Admin{last_ticket_, std::move(request)});
}

bool SharedState::publish(const input::Publish& publish, size_t bytes) {
  const MutexLock lock(mutex_);
  step_locked(publish);
  if (runs_) published_bytes_ += bytes;
  return runs_;
}

void SharedState::set_settings(const BusSettings& settings) {
  const MutexLock lock(mutex_);
  settings_ = settings;
  step_settings();
}

bool SharedState::set_followed_maps(const std::vector<FollowedMap>& maps) {
  const MutexLock lock(mutex_);
  if (maps == settings_.followed_maps) return false;
  settings_.followed_maps = maps;
  step_settings();
  return true;
}

void SharedState::change_faults(const std::function<void(BusFaults&)>& change) {
  const MutexLock lock(mutex_);
  change(faults_);
  step_settings();
}

void SharedState::step_settings() {
  settings_.dropped_type = faults_.dropped_type;
  settings_.closes_link_on_drop = faults_.closes_link_on_drop;
  settings_.pings_at_random = faults_.pings_at_random;
  step_locked(settings_);
  view_is_old_ = true;
}

void SharedState::close_links(const std::function<bool(const BusStats::Link&)>& is_chosen) {
  const MutexLock lock(mutex_);
  for (const OpenLink& link : links_) {
    if (!is_chosen(stats_of(link))) continue;
    actions_.closes.push_back(link.id);
    step_locked(input::Closed{link.id});
  }
}

// ---- changes that the shards must apply first

// Returns whether saving and sending must wait until the shards have applied a change. A replica
// owns no slot, so its heartbeats need not wait for a full sync that holds the shards.
bool SharedState::awaits_shards() const {
  return actions_.role || changes_role_ || begins_term_ ||
         (actions_.roster && actions_.roster->is_first) ||
         (is_master_ && (!actions_.slots.empty() || changes_shards_));
}

// No client can see the new view beside old slot states, because the caller holds all shards.
LocalChange SharedState::begin_change() {
  const MutexLock lock(mutex_);
  ASSERT(!changes_shards_ && !changes_role_);  // I22: the previous change has ended
  LocalChange change{std::exchange(actions_.role, {}), std::exchange(actions_.slots, {}),
                     std::exchange(actions_.slot_record, {}), std::exchange(actions_.roster, {})};
  asked_for_shards_ = false;
  changes_shards_ = !change.slots.empty();
  changes_role_ = change.role.has_value();
  begins_term_ = change.roster && change.roster->is_first;
  if (change.role) is_master_ = change.role->is_master;
  if (changes_shards_ || changes_role_ || change.slot_record) renew_view();
  return change;
}

void SharedState::end_change() {
  const MutexLock lock(mutex_);
  changes_shards_ = changes_role_ = begins_term_ = false;
  has_work_ = true;
}

bool SharedState::begin_transaction() {
  const MutexLock lock(mutex_);
  return !std::exchange(in_transaction_, true);
}

void SharedState::end_transaction() {
  const MutexLock lock(mutex_);
  in_transaction_ = false;
}

// Drops the waiting messages if they are too many. A link must not skip a message, so their links
// are closed.
void SharedState::limit_waiting_sends() {
  const auto is_heartbeat = [](const action::Send& send) { return !send.is_publication; };
  const auto waiting = static_cast<size_t>(std::ranges::count_if(actions_.sends, is_heartbeat));
  if (waiting <= kWaitingSendsMax) return;
  std::set<LinkId> links;
  for (const action::Send& send : std::exchange(actions_.sends, {})) links.insert(send.link);
  for (const LinkId link : links) {
    actions_.closes.push_back(link);
    step_locked(input::Closed{link});
  }
}

// ---- the bus thread

BusWork SharedState::take_work() {
  const MutexLock lock(mutex_);
  has_work_ = false;
  BusWork work;
  if (actions_.role || !actions_.slots.empty() || actions_.slot_record || actions_.roster)
    work.needs_shards = !std::exchange(asked_for_shards_, true);
  if (awaits_shards()) {
    work.actions.logs.swap(actions_.logs);
    work.actions.connects.swap(actions_.connects);
    work.actions.closes.swap(actions_.closes);
    work.actions.deliveries.swap(actions_.deliveries);
    work.actions.look_ups.swap(actions_.look_ups);
    work.actions.group.swap(actions_.group);
    work.actions.refusal.swap(actions_.refusal);
    return work;
  }
  work.actions = std::exchange(actions_, {});
  work.actions.slots.swap(actions_.slots);
  work.actions.slot_record.swap(actions_.slot_record);
  work.actions.roster.swap(actions_.roster);
  work.published_bytes = std::exchange(published_bytes_, 0);
  if (work.actions.saves) {
    renew_view();
    work.to_save = view_;
  }
  return work;
}

int64_t SharedState::next_turn_ms() {
  const MutexLock lock(mutex_);
  if (has_work_) return 0;
  return in_transaction_ ? kForever : state_.next_tick_ms();
}

int64_t SharedState::next_tick_ms() {
  const MutexLock lock(mutex_);
  return state_.next_tick_ms();
}

void SharedState::answer(uint64_t ticket, const Cluster::Answer& answer) {
  MutexLock lock(mutex_);
  const auto request = requests_.extract(ticket);
  lock.unlock();
  if (request) request.mapped()(answer);
}

void SharedState::set_links(std::vector<OpenLink> links, uint64_t overflows) {
  const MutexLock lock(mutex_);
  links_ = std::move(links);
  overflows_ = overflows;
}

// ---- what commands read

void SharedState::renew_view() {
  view_ = std::make_shared<const ClusterView>(state_.view());
  view_is_old_ = has_stepped_ = false;
}

std::shared_ptr<const ClusterView> SharedState::view() {
  const MutexLock lock(mutex_);
  if (view_is_old_ && !awaits_shards()) renew_view();
  return view_;
}

std::shared_ptr<const ClusterView> SharedState::newest_view() {
  const MutexLock lock(mutex_);
  if (has_stepped_ && !awaits_shards()) renew_view();
  return view_;
}

BusStats::Link SharedState::stats_of(const OpenLink& link) const {
  BusStats::Link stats = link.stats;
  stats.node = state_.node_of(link.id);
  return stats;
}

BusStats SharedState::bus_stats() {
  const MutexLock lock(mutex_);
  BusStats stats{.queued_bytes = published_bytes_, .overflows = overflows_};
  for (const OpenLink& link : links_) {
    stats.links.push_back(stats_of(link));
    stats.queued_bytes += link.stats.queued_bytes;
  }
  return stats;
}

}  // namespace cobnut::cluster
