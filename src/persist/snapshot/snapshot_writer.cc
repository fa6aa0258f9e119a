#include "persist/snapshot/snapshot_writer.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/yield.h"
#include "executor/locks/shard_guard.h"
#include "persist/cold_faults.h"
#include "persist/snapshot/cold_key_writer.h"

namespace cobnut {
namespace {

constexpr int64_t kWalkSliceUs = 50;  // that a shard is held for the walk

// Bytes of the values that are put aside, in all shards. From this size on, they are written before
// the walk goes on. Paused writers resume at half of their limit, so they never wait for the walk.
constexpr uint64_t kPutAsideFirstBytes = QueueLimits::kQueueBytesMin / 2;
// Paused writers resume when the names are this far below their limit.
constexpr uint64_t kNamesResumeBytes = QueueLimits::kQueueBytesMin / 4;

constexpr char kSnapshotAbandoned[] = "the snapshot was given up";

}  // namespace

struct SnapshotWriter::Target {
  rdb::FileWriter& file;
  const std::function<Status()>& goes_on;
  ColdKeyWriter& cold;
  int64_t stubs_written_ms = 0;  // monotonic: the last write_kept_stubs()
};

void SnapshotWriter::begin(const rdb::FileForm& form) {
  is_abandoned_.store(false);
  form_ = form;
  limits_ = QueueLimits::of(server_.options.current().maxmemory, server_.machine_bytes);
  side_data_ = SideDataCopy(server_.side_data, server_.shards.size());
  set_delay(server_.options.current().rdb_key_save_delay);
  // Expiry is ignored on a replica or during an import: a command that prolongs a deadline may be
  // on its way.
  const bool keeps_expired =
      server_.replication.is_replica.load() || server_.options.current().import_mode;
  const int64_t now_ms = keeps_expired ? kBeforeAllExpiry : wall_clock_ms();
  for (size_t i = 0; i < snapshots_.size(); i++)
    snapshots_[i].begin(server_.shards[i]->keyspace, now_ms, form_, server_.saving.buffers,
                        [this] { pause_writers(); });
}

// The walk takes the value only after its shard is unlocked, and then sees the hold.
void SnapshotWriter::pause_writers() {
  if (is_above(server_.saving.buffers.values_limit(limits_.queue_bytes), limits_.name_bytes))
    server_.pauses.begin(PauseReason::kSaverBehind);
}

// Names go only as fast as the walk, and a delayed walk must make no writer wait.
bool SnapshotWriter::is_above(uint64_t value_bytes, uint64_t name_bytes) const {
  const SaveBuffers& buffers = server_.saving.buffers;
  return buffers.values.load() > value_bytes ||
         (buffers.names.load() > name_bytes && delay_.load() == 0);
}

void SnapshotWriter::resume_writers() {
  if (!server_.pauses.has(PauseReason::kSaverBehind) ||
      is_above(server_.saving.buffers.values_limit(limits_.queue_bytes) / 2,
               limits_.name_bytes - kNamesResumeBytes))
    return;
  server_.pauses.end(PauseReason::kSaverBehind);
  server_.resume_clients();
}

bool SnapshotWriter::is_stalled() const {
  return server_.pauses.has(PauseReason::kSaverBehind) && disk_wait_.waited_ms() >= kStallMs;
}

void SnapshotWriter::abandon() {
  is_abandoned_.store(true);
  for (size_t i = 0; i < snapshots_.size(); i++) {
    Leftover leftover = take_leftover(i);
    const MutexLock lock(mutex_);
    abandoned_.push_back(std::move(leftover));
  }
  resume_writers();
}

void SnapshotWriter::free_abandoned() {
  std::vector<Leftover> freed;  // It outlives the lock.
  const MutexLock lock(mutex_);
  freed.swap(abandoned_);
}

// The thread may run before begin() has ended. Then it waits here, for the shards to be left.
void SnapshotWriter::write_side_data(rdb::FileWriter& file) {
  SideDataCopy copy;
  with_shard(server_, 0, [&] { copy = std::exchange(side_data_, {}); });
  copy.save(file);
}

Status SnapshotWriter::write_keys(rdb::FileWriter& file, const std::function<Status()>& goes_on) {
  ColdKeyWriter cold(file, form_, std::bind_front(&SnapshotWriter::leave_out, this));
  Target to{file, goes_on, cold};
  for (size_t i = 0; i < snapshots_.size(); i++) {
    RETURN_IF_ERROR(write_shard(i, to));
  }
  Status flushed = cold.flush();
  if (is_abandoned()) return Error{kSnapshotAbandoned};  // the remaining shards have looked empty
  return flushed;
}

Status SnapshotWriter::write_shard(size_t index, Target& to) {
  rdb::KeyRecords records(form_);
  for (bool more = true; more;) {
    RETURN_IF_ERROR(to.goes_on());
    const uint64_t keys_before = to.file.keys();
    RETURN_IF_ERROR(write_put_aside(to));
    int db = 0;
    ColdKeys cold;
    with_shard(server_, index, [&] {
      more = snapshots_[index].walk(kWalkSliceUs, &db, &records);
      cold = snapshots_[index].take_cold();
    });
    RETURN_IF_ERROR(write_records(index, db, records, to));
    RETURN_IF_ERROR(write_cold(cold, to));
    RETURN_IF_ERROR(delay(keys_before, to));
  }
  end_shard(index);
  return Ok{};
}

// This ends even if clients go on writing, since each key is put aside at most once.
Status SnapshotWriter::write_put_aside(Target& to) {
  RETURN_IF_ERROR(write_kept_stubs(to));
  while (server_.saving.buffers.values.load() >= kPutAsideFirstBytes) {
    RETURN_IF_ERROR(to.goes_on());
    const size_t index = next_put_aside_;
    rdb::KeyRecords records(form_);
    int db = 0;
    ColdKeys cold;
    bool has_taken = false;
    with_shard(server_, index, [&] {
      has_taken = snapshots_[index].take_put_aside(kWalkSliceUs, &db, &records);
      cold = snapshots_[index].take_cold();
    });
    if (!has_taken) next_put_aside_ = (index + 1) % snapshots_.size();
    RETURN_IF_ERROR(write_records(index, db, records, to));
    RETURN_IF_ERROR(write_cold(cold, to));
  }
  return Ok{};
}

// Writes and clears the records of a shard. If they end inside a key, its other slices follow.
Status SnapshotWriter::write_records(size_t index, int db, rdb::KeyRecords& records, Target& to) {
  while (true) {
    yield_core();  // for the commands that have waited for the shard
    RETURN_IF_ERROR(to.file.add(db, records));
    const bool is_cut = records.is_cut();
    records.clear();
    resume_writers();
    yield_core();
    if (!is_cut) return Ok{};
    RETURN_IF_ERROR(to.goes_on());
    with_shard(server_, index, [&] {
      if (!is_abandoned()) ASSERT(snapshots_[index].take_put_aside(kWalkSliceUs, &db, &records));
    });
    if (is_abandoned()) return Error{kSnapshotAbandoned};
  }
}

Status SnapshotWriter::write_cold(ColdKeys& keys, Target& to) {
  while (!keys.empty()) {
    RETURN_IF_ERROR(to.goes_on());
    RETURN_IF_ERROR(to.cold.take_some(keys));
  }
  return delay_.load() == 0 ? Ok{} : to.cold.flush();  // delay() counts the keys in the file
}

// Each stub keeps a whole segment of the tier from being reused (T2). So even a few of them must
// wait neither for the walk to reach their shard, nor for a full batch.
Status SnapshotWriter::write_kept_stubs(Target& to) {
  constexpr int64_t kPeriodMs = 100;
  if (server_.tier == nullptr || monotonic_clock_ms() < to.stubs_written_ms + kPeriodMs)
    return Ok{};
  ColdKeys keys;
  for (size_t i = 0; i < snapshots_.size(); i++) {
    if (snapshots_[i].has_stubs_aside())
      with_shard(server_, i, [&] { keys.splice(keys.end(), snapshots_[i].take_cold()); });
  }
  Status written = write_cold(keys, to);
  if (written.ok()) written = to.cold.flush();
  resume_writers();
  to.stubs_written_ms = monotonic_clock_ms();
  return written;
}

Status SnapshotWriter::leave_out(const ColdKey& key, tier::Fault fault) {
  const Entry& stub = key.stub.entry();
  Status evicted = Ok{};
  with_shard(server_, server_.shards.index_of(key_position(stub.key())),
             [&] { evicted = evict_unreadable(server_, key.db, stub, fault); });
  return evicted;
}

// Waits for each key that the file has got since `keys_before`. It does so in short steps, since
// the walk may be cancelled and CONFIG SET may end the delay. Values that are put aside meanwhile
// are written at once, so the delay makes no writer wait.
Status SnapshotWriter::delay(uint64_t keys_before, Target& to) {
  constexpr int64_t kStepUs = 10'000;
  const int64_t began_us = monotonic_clock_us();
  while (const int64_t asked = delay_.load()) {
    RETURN_IF_ERROR(write_put_aside(to));
    const auto count = static_cast<int64_t>(to.file.keys() - keys_before);
    const int64_t all_us = asked > 0 ? count * asked : count / -asked;
    const int64_t left_us = began_us + all_us - monotonic_clock_us();
    if (left_us <= 0) break;
    RETURN_IF_ERROR(to.goes_on());
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left_us, kStepUs)));
  }
  return Ok{};
}

// REQUIRES: the shard is held.
SnapshotWriter::Leftover SnapshotWriter::take_leftover(size_t index) {
  return {.cold = snapshots_[index].take_cold(), .databases = snapshots_[index].end()};
}

void SnapshotWriter::end_shard(size_t index) {
  Leftover leftover;
  with_shard(server_, index, [&] { leftover = take_leftover(index); });
}

void SnapshotWriter::end() {
  for (size_t i = 0; i < snapshots_.size(); i++) end_shard(i);  // those that were not walked
  resume_writers();
  side_data_ = {};
}

}  // namespace cobnut
