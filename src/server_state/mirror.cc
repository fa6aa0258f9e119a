#include "server_state/mirror.h"

#include <algorithm>

#include "server_state/server.h"

namespace cobnut {

Mirror::Mirror(Server& server, const Store& store)
    : server_(server), store_(store), parts_(server.shards.size()) {}

Mirror::Part& Mirror::part_of(size_t shard) {
  DEBUG_ASSERT(server_.shards[shard]->lock.held());
  Part& part = parts_[shard];
  if (const uint64_t current = resets(); part.resets != current)
    part = {.resets = current, .expects_removals = part.expects_removals};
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
  if (part.resets != resets()) return Knowledge::kUnknown;
  const auto marked = part.marks.empty() ? part.marks.end() : part.marks.find(key.bytes);
  if (marked != part.marks.end())
    return is_present ? marked->second.knowledge : Knowledge::kUnknown;
  const bool is_known =
      is_present ? part.is_compared || part.compared_early.contains(key.position) : is_scanned();
  return is_known ? Knowledge::kKnown : Knowledge::kUnknown;
}

bool Mirror::keeps(const Key& key) const {
  return server_.stores.of_key(0, key.bytes) == &store_ &&
         (!server_.cluster.shows_slots() ||
          server_.cluster.slots.state(slot_of(key.position)) == SlotState::kServed);
}

// A key that waits in the queue needs no second place, since its load has not begun.
bool Mirror::mark(const Key& key, Knowledge knowledge) {
  if (!has_stream() || !keeps(key)) return false;
  if (find_mark(key) == nullptr && queue_bytes_.load() > kQueueBytesMax) {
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
  if (!mark(key, Knowledge::kUnknown)) return;
  const MutexLock lock(mutex_);
  needed_ = marked();
  losses_++;
}

void Mirror::note_loaded(const Key& key) {
  Part& part = part_of(key);
  part.marks.erase(std::string(key.bytes));
  if (part.is_compared) return;
  if (part.compared_early.size() > kComparedEarlyMax / parts_.size()) part.compared_early.clear();
  part.compared_early.insert(key.position);
}

// A key expires only with its row.
void Mirror::on_mutation(const Mutation& mutation) {
  if (mutation.kind != Mutation::Kind::kRemoved || mutation.event == Event::kExpired ||
      mutation.db != 0 || !mutation.key.bytes.starts_with(prefix_of_map(store_.name)))
    return;
  if (has_stream() && !part_of(mutation.key).expects_removals) note_lost(mutation.key);
}

void Mirror::on_flush(int db) {
  if (db == 0) reset();
}

void Mirror::on_swap(int db_a, int db_b) {
  if (db_a == 0 || db_b == 0) reset();
}

// ---- the whole map

// The gap comes first, so that no absent key counts as known once its mark has gone.
void Mirror::reset() {
  note_gap();
  const MutexLock lock(mutex_);
  resets_++;
  gaps_++;  // A scan may have begun in between.
  queue_.clear();
  queue_bytes_.store(0);
  settled_.store(marked());
}

void Mirror::note_gap() {
  const MutexLock lock(mutex_);
  gaps_++;
  losses_++;
}

bool Mirror::is_whole() const {
  const MutexLock lock(mutex_);
  return is_scanned() && trouble_.load() == MirrorState::kWhole && settled() >= needed_;
}

MirrorStats Mirror::stats() const {
  if (server_.replication.is_replica.load()) return {.state = MirrorState::kStandby};
  MirrorStats stats{.state = is_whole() ? MirrorState::kWhole : MirrorState::kFilling,
                    .compared_keys = compared_keys.load(),
                    .scanned_rows = scanned_rows.load()};
  const MutexLock lock(mutex_);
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
  if (its != nullptr) *its = {.knowledge = its->knowledge, .is_loading = true};
  return its != nullptr;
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

void Mirror::note_compared(size_t shard, uint64_t resets) {
  Part& part = part_of(shard);
  if (part.resets != resets) return;
  part.is_compared = true;
  part.compared_early = decltype(part.compared_early)();
}

void Mirror::note_scanned(uint64_t gaps) {
  const MutexLock lock(mutex_);
  needed_ = marked();
  scanned_gaps_.store(gaps);
}

void Mirror::set_trouble(MirrorState state, std::string cause) {
  const MutexLock lock(mutex_);
  trouble_.store(state);
  cause_ = std::move(cause);
  if (state != MirrorState::kWhole) losses_++;
}

}  // namespace cobnut
