#include "server_state/mirror.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server_state/server.h"

namespace cobnut {

Mirror::Mirror(Server& server, const Store& store)
    : server_(server),
      store_(store),
      record_name_(std::string(kRecordPrefix) + store.name),
      sync_record_name_("sync:" + store.name),
      parts_(server.shards.size()) {}

Mirror::Part& Mirror::part_of(size_t shard) {
  DEBUG_ASSERT(server_.shards[shard]->lock.held());
  Part& part = parts_[shard];
  const uint64_t current = resets();
  if (part.resets == current) return part;
  const uint64_t current_starts = starts();
  if (part.starts != current_starts) part.marks = {};
  for (auto& [name, mark] : part.marks) mark.knowledge = Knowledge::kUnknown;
  part = {.resets = current,
          .starts = current_starts,
          .marks = std::move(part.marks),
          .expects_removals = part.expects_removals};
  return part;
}

Mirror::Part& Mirror::part_of(const Key& key) {
  return part_of(server_.shards.index_of(key.position));
}

Mirror::Mark* Mirror::find_mark(const Key& key) {
  Part& part = part_of(key);
  const auto found = part.marks.find(key.bytes);
  return found == part.marks.end() ? nullptr : &found->second;
}

// ---- one key

Mirror::Knowledge Mirror::knowledge_of(const Key& key, bool is_present) const {
  const Part& part = parts_[server_.shards.index_of(key.position)];
  const uint32_t slot = slot_of(key.position);
  if (part.resets != resets() || !slots.is_trusted(slot, server_.cluster.slots.state(slot)))
    return Knowledge::kUnknown;
  const auto marked = part.marks.empty() ? part.marks.end() : part.marks.find(key.bytes);
  if (marked != part.marks.end())
    return is_present ? marked->second.knowledge : Knowledge::kUnknown;
  const bool is_known = is_present ? part.is_compared || part.compared_early.contains(key.position)
                                   : is_scanned() && !left_out.is_refused(key.bytes);
  return is_known ? Knowledge::kKnown : Knowledge::kUnknown;
}

bool Mirror::keeps(const Key& key) const {
  return server_.stores.of_key(0, key.bytes) == &store_ && holds(slot_of(key.position));
}

bool Mirror::mark(const Key& key, Knowledge knowledge) {
  return has_stream() && add_mark(key, knowledge);
}

bool Mirror::distrust(const Key& key) { return add_mark(key, Knowledge::kUnknown); }

bool Mirror::add_mark(const Key& key, Knowledge knowledge) {
  return keeps(key) && queue_key(key, knowledge);
}

// A key that waits in the queue needs no second place, since its load has not begun.
bool Mirror::queue_key(const Key& key, Knowledge knowledge) {
  if (find_mark(key) == nullptr && is_queue_full()) {
    note_gap();
    return false;
  }
  Mark& its = part_of(key).marks.try_emplace(std::string(key.bytes), Mark{knowledge}).first->second;
  its.knowledge = std::max(its.knowledge, knowledge);
  if (std::exchange(its.is_queued, true)) return true;
  const MutexLock lock(mutex_);
  queue_.emplace_back(key.bytes);
  queue_bytes_ += bytes_of(key.bytes);
  marked_++;
  return true;
}

void Mirror::note_lost(const Key& key) {
  if (!holds(slot_of(key.position))) return slots.note_removal(slot_of(key.position));
  if (!keeps(key)) return;
  if (!distrust(key)) return;  // That has made a gap.
  set_misleading(key, true);
  await_marked();
  losses_++;
}

void Mirror::set_misleading(const Key& key, bool is_misleading) {
  find_mark(key)->is_misleading = is_misleading;
}

bool Mirror::is_misleading(const Key& key) {
  const Mark* const its = find_mark(key);
  return its != nullptr && its->is_misleading;
}

void Mirror::await_marked() {
  const MutexLock lock(mutex_);
  needed_ = last_lost_ = marked();
}

void Mirror::note_loaded(const Key& key) {
  Part& part = part_of(key);
  part.marks.erase(std::string(key.bytes));
  left_out.erase(key.bytes);
  if (part.is_compared) return;
  if (part.compared_early.size() > kComparedEarlyMax / parts_.size()) part.compared_early.clear();
  part.compared_early.insert(key.position);
}

// A key expires only with its row. A replica and a start repeat what a master has done.
void Mirror::on_mutation(const Mutation& mutation) {
  if (mutation.kind != Mutation::Kind::kRemoved || mutation.event == Event::kExpired ||
      mutation.db != 0 || !mutation.key.bytes.starts_with(prefix_of_map(store_.name)))
    return;
  if (server_.replication.is_replica.load() || !(has_stream() || server_.lifecycle.has_data()))
    return;
  if (!part_of(mutation.key).expects_removals) note_lost(mutation.key);
}

void Mirror::on_flush(int db) {
  if (db == 0) note_flush();
}

void Mirror::on_swap(int db_a, int db_b) {
  if (db_a == 0 || db_b == 0) note_flush();
}

// Whoever repeats the flush removes the record too, so that needs no record of its own.
void Mirror::note_flush() {
  note_gap();
  start_over();
  if (!server_.replica_set_records.get(record_name_).empty())
    server_.replica_set_records.set(nullptr, record_name_, {});
}

// ---- the whole map

void Mirror::reset() {
  const MutexLock lock(mutex_);
  resets_++;
}

// A part that sees the new `resets_` must also see the new `starts_`.
void Mirror::start_over() {
  const MutexLock lock(mutex_);
  if (settled() < std::max(last_lost_, last_arrival())) add_gap();
  starts_++;
  resets_++;
  queue_.clear();
  queue_bytes_.store(0);
  settled_.store(marked());
}

void Mirror::note_gap() {
  const MutexLock lock(mutex_);
  add_gap();
}

void Mirror::add_gap() {
  gaps_++;
  losses_++;
  age_.forget();
  if (server_.lifecycle.has_data()) gap_role_epoch_.store(server_.replication.role_epoch.load());
}

bool Mirror::is_whole() const {
  const MutexLock lock(mutex_);
  return is_whole_now();
}

bool Mirror::is_whole_now() const {
  return is_scanned() && trouble_.load() == MirrorState::kWhole && settled() >= needed_;
}

MirrorStats Mirror::stats() const {
  if (server_.replication.is_replica.load()) return {.state = MirrorState::kStandby};
  MirrorStats stats{.compared_keys = compared_keys.load(),
                    .scanned_rows = scanned_rows.load(),
                    .serves = serves_queries(),
                    .left_out = left_out.count(),
                    .left_out_row = left_out.example()};
  if (const std::optional<int64_t> time_ms = as_of_ms(server_.replication.role_epoch.load()))
    stats.age_ms = std::max<int64_t>(monotonic_clock_ms() - *time_ms, 0);
  const MutexLock lock(mutex_);
  stats.state = stats.serves && is_whole_now() ? MirrorState::kWhole : MirrorState::kFilling;
  stats.method = age_.method;
  stats.method_cause = method_cause_;
  stats.pass_ms = static_cast<uint64_t>(age_.pass_ms);
  const bool repeats = age_.method > MirrorMethod::kFollow;
  const int64_t holding_ms = age_.pass_ms * (repeats ? MirrorAge::kPassesPerBound : 1);
  if (holding_ms > store_.freshness.max_stale_ms.load())
    stats.holding_ms = static_cast<uint64_t>(holding_ms);
  stats.pending_keys = queue_.size();
  if (!has_stream()) {
    stats.state = MirrorState::kWaiting;
    stats.cause = "it has no change stream";
  } else if (trouble_.load() != MirrorState::kWhole) {
    stats.state = trouble_.load();
    stats.cause = cause_;
  }
  return stats;
}

// ---- its age

bool Mirror::serves_queries() const {
  const std::optional<int64_t> time_ms = as_of_ms(server_.replication.role_epoch.load());
  return time_ms && monotonic_clock_ms() < *time_ms + store_.freshness.max_stale_ms.load();
}

std::optional<int64_t> Mirror::as_of_ms(uint64_t role_epoch) const {
  const MutexLock lock(mutex_);
  return settled() < last_lost_ || awaits_scan_ ? std::nullopt : age_.as_of_ms(role_epoch);
}

MirrorAge Mirror::age() const {
  const MutexLock lock(mutex_);
  return age_;
}

bool Mirror::needs_passes() const {
  return age().needs_passes(store_.freshness.max_stale_ms.load());
}

void Mirror::note_followed(uint64_t role_epoch, int64_t as_of_ms) {
  slots.confirm(as_of_ms);
  const MutexLock lock(mutex_);
  if (is_whole_now() && !age_.needs_passes(store_.freshness.max_stale_ms.load()))
    age_.advance(role_epoch, as_of_ms);
}

void Mirror::promise(int64_t as_of_ms) {
  const MutexLock lock(mutex_);
  age_.promise(as_of_ms);
}

void Mirror::order_pass(int64_t after_ms) {
  const MutexLock lock(mutex_);
  ordered_ms_.store(std::max(ordered_ms(), after_ms));
}

void Mirror::inherit(uint64_t role_epoch, int64_t as_of_ms) {
  const MutexLock lock(mutex_);
  if (!may_inherit(role_epoch)) return;
  age_.advance(role_epoch, as_of_ms);
  inherited_role_epoch_ = role_epoch;
}

// ---- in a cluster

void Mirror::note_sync(int64_t began_us) {
  const MutexLock lock(mutex_);
  undelivered_sync_us_ = std::max(undelivered_sync_us_.value_or(began_us), began_us);
}

std::optional<int64_t> Mirror::undelivered_sync_us() {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const bool has_record = !server_.replica_set_records.get(sync_record_name_).empty();
  const int64_t now_us = monotonic_clock_us();
  const MutexLock lock(mutex_);
  if (std::exchange(sync_role_epoch_, role_epoch) != role_epoch)
    (has_record ? undelivered_sync_us_ : assumed_sync_us_) = now_us;
  if (inherited_role_epoch_ == role_epoch || store_.tuning.always_keeps_age.load())
    assumed_sync_us_.reset();
  const std::optional<int64_t> began_us = std::max(undelivered_sync_us_, assumed_sync_us_);
  const bool is_due =
      began_us && (now_us - *began_us) / 1000 <= store_.freshness.max_stale_ms.load();
  return is_due ? began_us : std::nullopt;
}

void Mirror::note_sync_delivered(int64_t began_us) {
  const MutexLock lock(mutex_);
  if (undelivered_sync_us_ <= began_us) undelivered_sync_us_.reset();
  if (assumed_sync_us_ <= began_us) assumed_sync_us_.reset();
}

// ---- for the loader

std::vector<std::string> Mirror::next_keys(size_t count_max, uint64_t* last) const {
  const MutexLock lock(mutex_);
  const size_t count = std::min(count_max, queue_.size());
  *last = settled() + count;
  return {queue_.begin(), queue_.begin() + static_cast<ptrdiff_t>(count)};
}

void Mirror::settle_up_to(uint64_t last) {
  const MutexLock lock(mutex_);
  for (; settled() < last; settled_++) {
    queue_bytes_ -= bytes_of(queue_.front());
    queue_.pop_front();
  }
}

bool Mirror::begin_load(const Key& key) {
  Mark* const its = find_mark(key);
  if (its == nullptr) return false;
  its->is_queued = false;
  its->is_loading = true;
  return true;
}

bool Mirror::awaits_load(const Key& key) {
  const Mark* const its = find_mark(key);
  return its != nullptr && its->is_loading;
}

void Mirror::end_load(const Key& key) {
  Part& part = part_of(key);
  const auto found = part.marks.find(key.bytes);
  if (found == part.marks.end()) return;
  if (!found->second.is_queued) return void(part.marks.erase(found));
  found->second = {.knowledge = Knowledge::kReported, .is_queued = true};
}

Mirror::Failure Mirror::fail_load(const Key& key) {
  Mark* const its = find_mark(key);
  if (its == nullptr) return Failure::kFirst;
  its->knowledge = Knowledge::kUnknown;
  const bool has_failed = std::exchange(its->has_failed, true);
  if (std::exchange(its->is_misleading, false)) return Failure::kOfMisleadingKey;
  return has_failed ? Failure::kRepeated : Failure::kFirst;
}

void Mirror::note_compared(size_t shard, uint64_t resets) {
  Part& part = part_of(shard);
  if (part.resets != resets) return;
  part.is_compared = true;
  part.compared_early = decltype(part.compared_early)();
}

// A repeated pass leaves a whole map whole.
void Mirror::note_scanned(uint64_t resets, uint64_t gaps) {
  const MutexLock lock(mutex_);
  if (!is_scanned()) needed_ = marked();
  if (std::exchange(awaits_scan_, false)) needed_ = last_lost_ = marked();
  directory.finish_scan();
  scanned_gaps_.store(gaps);
  scanned_resets_.store(resets);
}

void Mirror::set_method(MirrorMethod method, std::string cause) {
  const MutexLock lock(mutex_);
  age_.method = method;
  method_cause_ = std::move(cause);
}

void Mirror::set_pass_ms(int64_t pass_ms) {
  const MutexLock lock(mutex_);
  age_.pass_ms = pass_ms;
}

void Mirror::note_pass(uint64_t role_epoch, int64_t began_ms, uint64_t gaps) {
  const MutexLock lock(mutex_);
  if (gaps != gaps_.load()) return;
  age_.pass_began_ms = began_ms;
  age_.advance(role_epoch, began_ms);
}

void Mirror::set_trouble(MirrorState state, std::string cause) {
  const MutexLock lock(mutex_);
  trouble_.store(state);
  cause_ = std::move(cause);
}

}  // namespace cobnut
