#include "store/follow/store_follower.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "executor/mirror/mirror.h"
#include "server_state/stores.h"
#include "store/follow/logged_age.h"
#include "store/takeover.h"

namespace cobnut::store {
namespace {

constexpr int64_t kOpenEveryMs = 1000;
// A new master waits at most 5 s for its change stream, because waiting requests fail after 10 s.
constexpr int64_t kFirstStreamMostMs = 5000;
constexpr int64_t kPingEveryMs = 1000, kPingsPerBound = 4;
constexpr int64_t kFollowerSleepMs = 50;
// the sleep while keys cannot be dropped, as in a write pause
constexpr int64_t kStalledSleepMs = 10;
constexpr size_t kScheduledPerRound = 4096;

// Returns how long a key may stay cached while the change stream is down (F5). The margin of 10 %
// leaves time to drop the key, because requests block if any key outlives max-stale.
int64_t life_ms(int64_t max_stale_ms) { return max_stale_ms - max_stale_ms / 10; }

}  // namespace

void PendingDrops::add(Bytes key, bool is_due) {
  keys_.push_back({key_position(key), names_.size(), key.size(), is_due});
  names_ += key;
}

void PendingDrops::clear() {
  keys_.clear();
  names_.clear();
}

void PendingDrops::carry_out(StoreContext& context, uint64_t role_epoch) {
  const auto shard_at = [&](size_t at) {
    return context.server.shards.index_of(keys_[at].position);
  };
  // Sorting by hash code (position) groups the keys by shard, as each shard owns a range of codes.
  std::ranges::sort(keys_, {}, &Pending::position);
  while (!keys_.empty()) {
    size_t first = keys_.size() - 1;
    const size_t index = shard_at(first);
    while (first > 0 && keys_.size() - first < kSliceKeys && shard_at(first - 1) == index) first--;
    const auto drop = [&](Shard& shard, MapNumber map, Effects*) {
      drop_slice(context.store, shard, map, first);
    };
    if (!context.change_own_shard(index, role_epoch, drop)) return;
    keys_.resize(first);
  }
  clear();
}

// Drops keys_[first..], except keys that belong to a more specific map, such as "user:vip:*" within
// "user:*".
void PendingDrops::drop_slice(Store& store, Shard& shard, MapNumber map, size_t first) {
  const Keyspace& keyspace = shard.keyspace;
  const std::span<const Pending> slice = std::span(keys_).subspan(first);
  for (const Pending& each : slice) keyspace.prefetch_line(0, each.position);
  for (const Pending& each : slice) {
    const Handle handle = keyspace.likely_entry(0, each.position);
    if (handle != kNoHandle) keyspace.prefetch_entry(handle, true);
  }
  for (const Pending& each : slice) {
    const Key key(Bytes(names_).substr(each.begin, each.size), each.position);
    if (keyspace.map_table().match(0, key.bytes) != map) continue;
    if (each.is_due) {
      drop_row(shard, key);
    } else {
      report_row(store, shard, key);
    }
  }
}

Status StoreFollower::prepare() {
  wake_fd_.reset(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!wake_fd_.is_open()) return Error{std::string("cannot make an eventfd: ") + strerror(errno)};
  return Ok{};
}

// ---- any thread

void StoreFollower::wake() const {
  if (wake_fd_.is_open()) eventfd_write(wake_fd_.get(), 1);
}

SignalPointer StoreFollower::sync() {
  MutexLock lock(mutex_);
  if (next_sync_ != nullptr) return next_sync_;
  next_sync_ = std::make_shared<Signal>();
  SignalPointer synced = next_sync_;
  lock.unlock();
  wake();
  return synced;
}

// The clock must be read under mutex_. Otherwise extend_freshness() could run after the clock is
// read but before the key is in schedule_. It would then declare the map fresher than this key is.
void StoreFollower::note_arrival(Bytes key) {
  DEBUG_ASSERT(server_.shards.of(key_position(key)).lock.held());
  if (!expires_keys_.load()) return;
  const MutexLock lock(mutex_);
  const int64_t now_ms = monotonic_clock_ms();
  schedule_.add_once(key, {now_ms + life_ms(store_.freshness.max_stale_ms.load()), now_ms});
}

void StoreFollower::note_outdated(Bytes key) {
  const MutexLock lock(mutex_);
  if (outdated_.empty()) wake();
  outdated_.emplace(key);
}

FollowStats StoreFollower::stats() const {
  const int64_t stale_ms = monotonic_clock_ms() - shown_as_of_ms_.load();
  const MutexLock lock(mutex_);
  return {.has_stream = context_.has_stream.load(),
          .stale_ms = static_cast<uint64_t>(std::max<int64_t>(stale_ms, 0)),
          .invalidations = invalidations_.get(),
          .resets = resets_.get(),
          .reset_cause = last_reset_,
          .stream_error = stream_error_};
}

// ---- rounds

void StoreFollower::run() {
  while (!context_.stops.load()) {
    const bool is_stalled = !round();
    sleep(is_stalled);
  }
  stream_.close();
}

// Reads which rows have changed, and drops their keys. Returns false if this node may not drop keys
// now, as in a write pause. It then reads no more changes, so that they do not pile up in memory.
bool StoreFollower::round() {
  if (const uint64_t role_epoch = server_.replication.role_epoch.load();
      std::exchange(role_epoch_, role_epoch) != role_epoch) {
    stream_.close();
    context_.has_stream.store(false);
    if (store_.mirror != nullptr) store_.mirror->has_stream.store(false);
    shown_as_of_ms_.store(kNone);
    next_open_ms_ = 0;
    first_stream_by_ms_ = kNone;
    want_reset("this node has begun to serve the map");
  }
  const int64_t max_stale_ms = store_.freshness.max_stale_ms.load();
  if (std::exchange(max_stale_ms_, max_stale_ms) != max_stale_ms)
    want_reset("max-stale has changed");

  const bool leads = server_.leads(monotonic_clock_ms()) || context_.awaits_slots();
  if (leads && awaits_first_stream()) return false;
  if (leads && reset_cause_.empty() && drops_.empty() && !awaits_mirror()) read_stream();
  if (leads && reset_cause_.empty() && drop_keys()) extend_freshness();
  look_for_reset();
  if (!reset_cause_.empty() && !try_reset(leads)) {
    // All keys must be invalidated, but that is not possible now. The stream is not read until
    // then, so a handshake could not time out. An unfinished handshake is therefore aborted.
    if (!stream_.has_begun()) stream_.close();
    return false;
  }
  if (!leads || !drops_.empty()) return false;
  tend_stream();
  return true;
}

bool StoreFollower::awaits_mirror() const {
  return store_.mirror != nullptr && store_.mirror->has_stream.load() &&
         store_.mirror->progress.now().is_busy();
}

void StoreFollower::sleep(bool is_stalled) {
  const int64_t now_ms = monotonic_clock_ms();
  int64_t until_ms = now_ms + (is_stalled ? kStalledSleepMs : kFollowerSleepMs);
  if (!is_stalled) {
    if (stream_.has_begun() && !stream_.awaits_pong()) until_ms = std::min(until_ms, next_ping_ms_);
    const MutexLock lock(mutex_);
    until_ms = std::min({until_ms, store_.freshness.until_ms(), schedule_.next_due_ms()});
  }
  pollfd wanted[] = {
      {.fd = wake_fd_.get(), .events = POLLIN},
      {.fd = is_stalled || awaits_mirror() ? -1 : stream_.socket(), .events = POLLIN}};
  poll(wanted, std::size(wanted), static_cast<int>(std::max<int64_t>(until_ms - now_ms, 0)));
  if (eventfd_t wakeups = 0; wanted[0].revents != 0) eventfd_read(wake_fd_.get(), &wakeups);
}

// ---- the stream

// Returns true while a new master waits for its change stream to open. Becoming master and opening
// a stream each invalidate all keys, so waiting merges two invalidations into one (F3). A mirror
// does not wait, because an invalidation leaves its keys in memory.
bool StoreFollower::awaits_first_stream() {
  const int64_t now_ms = monotonic_clock_ms();
  if (first_stream_by_ms_ == kNone)
    first_stream_by_ms_ = now_ms + std::min(store_.tuning.timeout_ms.load(), kFirstStreamMostMs);
  if (now_ms >= first_stream_by_ms_ || store_.mirror != nullptr) return false;
  tend_stream();
  read_stream();
  if (stream_.is_open() && !stream_.has_begun()) return true;
  first_stream_by_ms_ = now_ms;
  return false;
}

void StoreFollower::tend_stream() {
  const int64_t now_ms = monotonic_clock_ms();
  if (stream_.has_begun() && !stream_.awaits_pong()) return send_ping(now_ms);
  if (stream_.is_open() || now_ms < next_open_ms_) return;
  next_open_ms_ = now_ms + kOpenEveryMs;
  if (Status opened = stream_.open(store_.tuning.timeout_ms.load()); !opened.ok())
    end_stream(opened.error());
}

// Sends a PING if one is due or a MAP.SYNC call waits. The store answers a PING only after it has
// reported all earlier commits, so the PONG tells how up to date the map is.
void StoreFollower::send_ping(int64_t now_ms) {
  ASSERT(!has_pong_);
  std::erase_if(syncs_, [](const SignalPointer& synced) { return synced.use_count() == 1; });
  MutexLock lock(mutex_);
  if (next_sync_ != nullptr) syncs_.push_back(std::exchange(next_sync_, nullptr));
  lock.unlock();
  if (syncs_.empty() && now_ms < next_ping_ms_) return;
  pinged_ms_ = now_ms;
  // The time is rounded so that all maps ping together. cobnut-store can then answer all their
  // PINGs with one check of the database.
  const int64_t every_ms = std::min(kPingEveryMs, max_stale_ms_ / kPingsPerBound);
  next_ping_ms_ = now_ms - now_ms % every_ms + every_ms;
  if (Status sent = stream_.ping(); !sent.ok()) end_stream(sent.error());
}

void StoreFollower::read_stream() {
  if (!stream_.is_open()) return;
  const int64_t now_ms = monotonic_clock_ms();
  ChangeStream::Events events;
  const Status read = stream_.read([&](Bytes key) { note_change(key, now_ms); }, &events);
  has_pong_ |= events.has_pong;
  if (events.has_begun) {
    log::info("store", "map '{}' follows its store", printable(store_.name));
    // Changes from before this stream began were not reported, so all keys are invalidated (F3).
    want_reset("a new stream has begun");
    confirmed_ms_ = next_ping_ms_ = now_ms;
  }
  if (events.has_all_keys) want_reset("the store has reported that any row may have changed");
  if (!read.ok()) end_stream(read.error());
}

void StoreFollower::note_change(Bytes row_key, int64_t now_ms) {
  const Bytes key =
      store_.source.strips_prefix ? reported_key_.assign(prefix_).append(row_key) : row_key;
  if (!key.starts_with(prefix_)) return;
  invalidations_.add();
  drops_.add(key);
  if (store_.source.loads() || expires_keys_.load()) return;
  const MutexLock lock(mutex_);
  // A client may have read the row before this change, and SET the old value after the drop. So the
  // key is dropped again after max-stale (F9).
  schedule_.add(key, {now_ms + max_stale_ms_, confirmed_ms_ + max_stale_ms_});
}

// Closes the change stream. Keys stay in memory until max-stale has passed or a new stream begins.
void StoreFollower::end_stream(const std::string& cause) {
  const bool had_begun = stream_.has_begun();
  stream_.close();
  MutexLock lock(mutex_);
  context_.has_stream.store(false);
  const bool is_news = std::exchange(stream_error_, cause) != cause || had_begun;
  lock.unlock();
  if (!is_news || context_.stops.load()) return;
  log::warning("store", "map '{}' does not follow its store, so keys last at most max-stale: {}",
               printable(store_.name), cause);
}

// ---- drops

// Drops the keys whose rows have changed, or whose time is up. Returns false if some have to wait.
bool StoreFollower::drop_keys() {
  const int64_t now_ms = monotonic_clock_ms();
  const size_t keys_max = drops_.size() + kScheduledPerRound;
  MutexLock lock(mutex_);
  while (drops_.size() < keys_max) {
    const std::optional<std::string> key = schedule_.take_due(now_ms);
    if (!key) break;
    drops_.add(*key, true);
  }
  for (const std::string& key : std::exchange(outdated_, {})) drops_.add(key);
  lock.unlock();
  const bool marks =
      store_.mirror != nullptr && store_.mirror->has_stream.load() && !drops_.empty();
  drops_.carry_out(context_, role_epoch_);
  if (marks) {
    if (reloads_.empty() || reloads_.back().as_of_ms != confirmed_ms_ ||
        !reloads_.back().syncs.empty())
      reloads_.push_back({.as_of_ms = confirmed_ms_});
    reloads_.back().marked = store_.mirror->progress.now().marked;
    context_.mirror_thread.wake();
  }
  return drops_.empty();
}

// Computes the time up to which memory reflects all commits of the store. The map may then be
// served until max-stale after that time (F4).
void StoreFollower::extend_freshness() {
  ASSERT(drops_.empty() && reset_cause_.empty());
  if (has_pong_) confirmed_ms_ = std::max(confirmed_ms_, pinged_ms_);
  if (expires_keys_.load()) confirmed_ms_ = monotonic_clock_ms();
  std::vector<SignalPointer> done = take_finished_syncs();
  const int64_t reloaded_ms = reloads_.empty() ? kNone : reloads_.front().as_of_ms;
  const int64_t passed_ms = compared_ms();
  MutexLock lock(mutex_);
  const int64_t of_keys_ms =
      std::min({confirmed_ms_, reloaded_ms, passed_ms, schedule_.as_of_ms()});
  lock.unlock();
  shown_as_of_ms_.store(of_keys_ms);
  has_warned_ = false;
  store_.freshness.extend(role_epoch_, std::min(of_keys_ms, repeated_reset_ms_));
  if (store_.mirror != nullptr) {
    store_.mirror->slots.confirm(of_keys_ms);
    store_.mirror->progress.note_followed(role_epoch_, of_keys_ms,
                                          store_.freshness.max_stale_ms.load());
    finish_mirror_syncs(std::exchange(done, {}));
  }
  store_.note_change();
  for (const SignalPointer& synced : done) synced->fire();
}

// Some maps stay fresh only by re-reading their whole table (F18). For those, returns the start of
// the last complete read or the last invalidation of all keys, whichever is later. Returns kNone
// for any other map.
int64_t StoreFollower::compared_ms() const {
  if (store_.mirror == nullptr || !store_.mirror->has_stream.load()) return kNone;
  const MirrorAge age = store_.mirror->progress.now().age;
  const bool is_followed = age.method != MirrorMethod::kUnknown && !age.needs_passes(max_stale_ms_);
  return is_followed ? kNone : std::max(reset_ms_, age.pass_began_ms);
}

// Answers the MAP.SYNC calls of a mirror (a map that keeps a whole table). If the mirror is updated
// only by re-reading its table, a call waits for a new read (F18). Otherwise the call returns now,
// even if rows are missing, and promise() blocks queries until those rows are loaded. A new master
// would not know of that block. So remove_void_age() first deletes the replicated record that would
// let a new master serve queries at once (F17).
void StoreFollower::finish_mirror_syncs(std::vector<SignalPointer> settled) {
  Mirror& mirror = *store_.mirror;
  for (SignalPointer& synced : settled) mirror_syncs_.push_back({std::move(synced), pinged_ms_});
  const MirrorAge age = mirror.progress.now().age;
  std::erase_if(mirror_syncs_, [&](const MirrorSync& sync) {
    if (sync.synced.use_count() == 1) return true;
    const bool needs_passes = age.needs_passes(max_stale_ms_);
    if (needs_passes && age.pass_began_ms <= sync.as_of_ms) {
      mirror.progress.order_pass(sync.as_of_ms);
      return false;
    }
    if (!needs_passes && !mirror.progress.now().is_whole()) mirror.progress.promise(sync.as_of_ms);
    if (!remove_void_age(context_, role_epoch_)) return false;
    sync.synced->fire();
    return true;
  });
  if (!mirror_syncs_.empty()) context_.mirror_thread.wake();
}

// Returns the MAP.SYNC calls that can be answered. MAP.SYNC makes this thread PING the store, which
// replies after it has reported all earlier commits. If the map reloads changed keys instead of
// dropping them, a call also waits for those reloads (F11).
std::vector<SignalPointer> StoreFollower::take_finished_syncs() {
  std::vector<SignalPointer> done;
  if (std::exchange(has_pong_, false)) {
    std::ranges::move(std::exchange(syncs_, {}),
                      std::back_inserter(reloads_.empty() ? done : reloads_.back().syncs));
  }
  while (!reloads_.empty() && reloads_.front().marked <= store_.mirror->progress.now().settled) {
    std::ranges::move(reloads_.front().syncs, std::back_inserter(done));
    reloads_.pop_front();
  }
  return done;
}

// ---- resets

void StoreFollower::look_for_reset() {
  const int64_t now_ms = monotonic_clock_ms(), bound_ms = now_ms - max_stale_ms_;
  if (confirmed_ms_ <= bound_ms) {
    if (stream_.has_begun()) end_stream("the stream has fallen behind by more than max-stale");
    want_reset("nothing was confirmed for max-stale");
  } else if (repeated_reset_ms_ <= bound_ms) {
    want_reset("a reset is repeated for values that the application has set late", false);
  } else if (store_.freshness.until_ms() <= now_ms) {
    want_reset(compared_ms() <= bound_ms ? "no comparison has ended within max-stale"
               : reloads_.empty()        ? "some keys could not be dropped in time"
                                         : "some rows could not be loaded in time");
  }
  MutexLock lock(mutex_);
  const bool has_overflowed = schedule_.has_overflowed();
  lock.unlock();
  if (has_overflowed) want_reset("too many keys were waiting to be dropped");
}

void StoreFollower::want_reset(Bytes cause, bool is_repeated) {
  store_.freshness.shut();
  if (reset_cause_.empty()) reset_cause_ = cause;
  repeats_reset_ |= is_repeated;
}

// Invalidates all keys of the map, and returns true on success. If this node is not the serving
// master (`leads`), it only invalidates client-side caches and WATCHes, and returns false.
bool StoreFollower::try_reset(bool leads) {
  const bool may_have_clients = leads || resets_.get() > 0;
  if (!may_have_clients) return false;
  // Invalidating client-side caches and WATCHes changes no key, so it runs even if writes pause.
  if (!has_warned_) has_warned_ = warn_clients_of_map(context_);
  return has_warned_ && leads && reset();
}

// Invalidates the keys whose writes have not reached the database yet. The writes stay queued. The
// next read reloads the row and applies them on top (F10). Returns false if it could not finish.
bool StoreFollower::drop_written_keys() {
  if (!store_.writes()) return true;
  PendingDrops written;
  const auto collect = [&](Shard& shard, MapNumber map, Effects*) {
    const Keyspace& keyspace = shard.keyspace;
    for (const auto& [name, entry] : shard.outbox.entries()) {
      if (entry.map == map && entry.change != nullptr &&
          entry.change->shows_row(keyspace.now_ms()) &&
          (!entry.is_stale || keyspace.reader(0).find(Key(name, entry.position)) != nullptr))
        written.add(name);
    }
  };
  bool may = true;
  server_.stores.filled_outboxes().each(
      [&](size_t index) { may = may && context_.change_own_shard(index, role_epoch_, collect); });
  if (!may) return false;
  written.carry_out(context_, role_epoch_);
  return written.empty();
}

// Invalidates all keys of the map that are in memory. Returns false if it could not finish, because
// the node's role has changed or writes are paused.
bool StoreFollower::reset() {
  const bool has_stream = stream_.has_begun();
  if (store_.mirror != nullptr) {
    // A mirror keeps its keys in memory, and reloads them all (F14). That covers the reloads of
    // single keys that are queued, so nothing waits for those any longer.
    store_.mirror->progress.reset();
    store_.mirror->has_stream.store(has_stream);
    for (Reloads& reloads : reloads_) reloads.marked = 0;
  } else if (!drop_all_rows(context_, role_epoch_)) {
    return false;
  }
  if (!drop_written_keys()) return false;
  // A client may SET an old value just after a key was dropped. So each drop, and each invalidation
  // of all keys, is repeated after max-stale (F9). schedule_ holds the repeats for single keys. A
  // first invalidation (`is_first`) clears schedule_, because its own repeat covers all keys. The
  // repeated invalidation has no further repeat, so it must keep schedule_.
  const bool is_first = std::exchange(repeats_reset_, false) || !has_stream;
  DropSchedule old;  // The old schedule is freed after the mutex is unlocked.
  MutexLock lock(mutex_);
  if (is_first) std::swap(old, schedule_);
  last_reset_ = std::exchange(reset_cause_, {});
  lock.unlock();
  drops_.clear();
  expires_keys_.store(!has_stream);
  reset_ms_ = confirmed_ms_ = monotonic_clock_ms();
  repeated_reset_ms_ = is_first && has_stream && !store_.source.loads() ? confirmed_ms_ : kNone;
  resets_.add();
  extend_freshness();
  context_.has_stream.store(has_stream);
  context_.mirror_thread.wake();
  return true;
}

}  // namespace cobnut::store
