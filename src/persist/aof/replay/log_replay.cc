#include "persist/aof/replay/log_replay.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "executor/locks/shard_guard.h"
#include "executor/tier/loading.h"
#include "persist/aof/replay/log_applier.h"

namespace cobnut::aof {

struct LogReplay::Part {
  LogApplier applier;
  size_t next = 0;           // index of the next file in LogReplay::files_
  bool has_applied = false;  // the part has applied all files
  bool finished = false;     // the part does not touch its shards any more
  Thread thread;
};

struct LogReplay::File {
  File(std::shared_ptr<const CheckedFile> file, const ShardMap& shards)
      : checked(std::move(file)), sorted(*checked, shards) {}
  const std::shared_ptr<const CheckedFile> checked;
  const SortedFile sorted;
};

size_t LogReplay::thread_count(const Server& server) {
  return std::min({server.loops.size(), server.shards.size(), kThreadsMax});
}

LogReplay::LogReplay(Server& server, const LogReader& reader, bool skips)
    : server_(server), all_tried_(static_cast<ptrdiff_t>(thread_count(server))) {
  const size_t shards = server.shards.size();
  const size_t threads = thread_count(server);
  for (size_t i = 0; i < threads; i++) {
    const size_t first = shards * i / threads;
    const size_t count = shards * (i + 1) / threads - first;
    parts_.emplace_back(new Part{LogApplier(server, reader, skips, first, count, &rendezvous_)});
  }
  for (const std::unique_ptr<Part>& part : parts_) {
    Result<Thread> started = start_thread("log-start", [this, &part] { run(*part); });
    if (started.ok()) {
      part->thread = std::move(*started);
    } else {
      fail(started.error());
      const MutexLock lock(mutex_);
      part->has_applied = part->finished = true;
      all_tried_.arrive_and_drop();  // the others don't wait for it
    }
  }
}

LogReplay::~LogReplay() {
  failed_.store(true);  // what is not applied yet will not be
  rendezvous_.cancel();
  {
    const MutexLock lock(mutex_);
    ended_ = may_unlock_ = true;
  }
  changed_.notify_all();
  for (const std::unique_ptr<Part>& part : parts_) {
    if (part->thread.joinable()) part->thread.join();
  }
}

void LogReplay::run(Part& part) {
  lock_own_shards(part.applier.shards());
  advance_clocks(part.applier.shards());
  part.applier.begin();
  while (const std::shared_ptr<const File> file = next_for(part)) {
    if (has_failed()) continue;
    if (Status applied = part.applier.apply(file->sorted); !applied.ok()) fail(applied.error());
  }
  if (server_.tier != nullptr) await_others(part);
  part.applier.end();
  MutexLock lock(mutex_);
  part.finished = true;
  changed_.notify_all();
  while (!may_unlock_) changed_.wait(lock);
  lock.unlock();
  publish_all_memory(part.applier.shards());
  unlock_shards(server_, part.applier.shards());
}

// All threads get their shards in the same round, or all leave theirs and try again. If one of them
// kept its shards while another one waits, a command over several shards could hold up both.
void LogReplay::lock_own_shards(std::span<Shard* const> shards) {
  for (uint64_t round = 1;; round++) {
    const bool locked = try_lock_shards(server_, shards);
    if (!locked) busy_round_.store(round);
    all_tried_.arrive_and_wait();
    // It may already be the next round, which another thread has begun because this one failed.
    if (busy_round_.load() < round) return;
    if (locked) unlock_shards(server_, shards);
    std::this_thread::yield();
  }
}

// The file that is next for this part; nullptr: there are no more.
std::shared_ptr<const LogReplay::File> LogReplay::next_for(Part& part) {
  for (;; help_collector(server_, part.applier.shards())) {
    MutexLock lock(mutex_);
    if (part.next < files_.size()) {
      changed_.notify_all();  // add() may wait for this
      return files_[part.next++];
    }
    if (ended_) return nullptr;
    await_change(lock);
  }
}

// The other parts may still need the tier's collector, which needs the shards of this one.
void LogReplay::await_others(Part& part) {
  for (;; help_collector(server_, part.applier.shards())) {
    MutexLock lock(mutex_);
    part.has_applied = true;
    if (std::ranges::all_of(parts_, &Part::has_applied)) return;
    await_change(lock);
  }
}

void LogReplay::await_change(MutexLock& lock) {
  if (server_.tier == nullptr) return changed_.wait(lock);
  changed_.wait_for(lock, kHelpInterval);
}

void LogReplay::fail(const std::string& why) {
  rendezvous_.cancel();  // from now on threads pass over records
  const MutexLock lock(mutex_);
  if (!failed_.exchange(true)) error_ = why;
}

// How many files each part has taken. It has applied all but the last of these.
size_t LogReplay::least_taken() const {
  size_t taken = files_.size();
  for (const std::unique_ptr<Part>& part : parts_) taken = std::min(taken, part->next);
  return taken;
}

void LogReplay::add(std::shared_ptr<const CheckedFile> file) {
  auto sorted = std::make_shared<const File>(std::move(file), server_.shards);
  MutexLock lock(mutex_);
  files_.push_back(std::move(sorted));
  changed_.notify_all();
  // Beside the files that wait, one is being applied, and the caller reads the next.
  while (files_.size() - least_taken() + 2 > kFilesAtOnce) changed_.wait(lock);
  for (; released_ + 1 < least_taken(); released_++) files_[released_].reset();
}

Status LogReplay::finish() {
  const auto has_finished = [](const auto& part) { return part->finished; };
  MutexLock lock(mutex_);
  ended_ = true;
  changed_.notify_all();
  while (!std::ranges::all_of(parts_, has_finished)) changed_.wait(lock);
  return has_failed() ? Status(Error{error_}) : Ok{};
}

// Each applier sees all records that have no key.
const SwapHistory& LogReplay::swaps() const { return parts_.front()->applier.swaps(); }

uint64_t LogReplay::failures() const {
  uint64_t failures = 0;
  for (const std::unique_ptr<Part>& part : parts_) failures += part->applier.failures();
  return failures;
}

std::string LogReplay::removals() const {
  std::string records;
  for (const std::unique_ptr<Part>& part : parts_) records += part->applier.removals();
  return records;
}

std::vector<FragmentedValue> LogReplay::fragmented() const {
  std::vector<FragmentedValue> values;
  for (const std::unique_ptr<Part>& part : parts_) {
    const std::vector<FragmentedValue>& more = part->applier.fragmented();
    values.insert(values.end(), more.begin(), more.end());
  }
  return values;
}

}  // namespace cobnut::aof
