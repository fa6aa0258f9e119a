// When the compactor runs a compaction. compactor_run.cc has the compaction itself.
#include "persist/aof/compactor/compactor.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/clock.h"
#include "base/log.h"

namespace cobnut::aof {

uint64_t entry_bytes(const Server& server) {
  return server.sums.logged(*server.maps.table()).bytes;
}

Compactor::Compactor(Server& server, ChangeFeed& feed, LogWriter& writer,
                     std::function<void()> on_end)
    : server_(server),
      feed_(feed),
      stream_(feed.stream()),
      writer_(writer),
      on_end_(std::move(on_end)) {}

Status Compactor::start() {
  if (worker_.is_running()) return Ok{};
  return worker_.start(
      "log-collector", [this] { run(); }, ThreadKind::kCompaction);
}

void Compactor::end() { worker_.stop(); }

uint64_t Compactor::begin(Kind kind) {
  uint64_t request = 0;
  {
    const MutexLock lock(mutex_);
    request = ++requests_;
    cancelled_.store(false);
    wanted_ = true;
    wants_full_ |= kind == Kind::kFull;
    server_.aof.compaction_scheduled.store(true);
  }
  worker_.wake();
  return request;
}

void Compactor::begin_step(uint64_t bytes) {
  asked_step_bytes_.store(bytes);
  begin(Kind::kGenerational);
}

void Compactor::cancel() {
  const MutexLock lock(mutex_);
  cancelled_.store(true);
  wanted_ = false;
  setback_.reset();
  server_.aof.compaction_scheduled.store(false);
}

// ---- when a compaction is due

void Compactor::set_limits(const Limits& limits) {
  least_bytes_.store(limits.least_bytes);
  percent_.store(limits.percent);
}

void Compactor::resume_after(uint64_t bytes, bool has_locations) {
  changes_seen_.store(0 - bytes);  // all of it is new to the compactor
  if (has_locations) trusted_incarnation_.store(0);
}

// Bytes that the log has got since the start, other than copies.
uint64_t Compactor::changes() const {
  const uint64_t copied = server_.aof.copied.load();  // first: it is a part of the other
  return server_.aof.written.load() - copied;
}

// A compaction leaves some garbage. So the next one also waits for changes that are worth a walk.
bool Compactor::is_due() {
  // The share of the log that new changes must reach, if the configured percentage is 100.
  constexpr double kNewerLeast = 0.16;
  if (const std::optional<bool> due = is_due_for_room()) return *due;
  const uint64_t bytes = server_.aof.bytes.load(), base = server_.aof.base_bytes.load();
  const uint64_t percent = percent_.load();
  if (percent == 0) return false;
  const bool has_grown = bytes >= least_bytes_.load() && bytes > base &&
                         (bytes - base) / std::max<uint64_t>(base / 100, 1) >= percent;
  if (!has_grown && !is_last_chance()) return false;
  const auto newer = static_cast<int64_t>(changes() - changes_seen_.load());
  const double share = kNewerLeast * static_cast<double>(std::min<uint64_t>(percent, 100)) / 100;
  return static_cast<double>(newer) >= share * static_cast<double>(bytes);
}

// ---- the thread

void Compactor::run() {
  AppendOnlyLogState& aof = server_.aof;
  uint64_t request = 0;
  bool is_full = false;
  const auto take_request = [&] {
    const MutexLock lock(mutex_);
    if (!std::exchange(wanted_, false)) return false;
    is_full = std::exchange(wants_full_, false);
    request = requests_;
    aof.compaction_runs.store(true);
    aof.compaction_scheduled.store(false);
    return true;
  };
  while (worker_.wait_for_work(take_request)) {
    compact(is_full, request);
    aof.compaction_runs.store(false);
  }
}

// `was_asked`: somebody has asked for a full compaction.
void Compactor::compact(bool was_asked, uint64_t request) {
  AppendOnlyLogState& aof = server_.aof;
  const int64_t began_ms = monotonic_clock_ms();
  aof.compaction_began_s.store(wall_clock_ms() / 1000);
  aof.copied_before.store(aof.copied.load());
  const int64_t hold_ms = aof.holds_since_ms.load();
  decide_on_reserve(1);
  const bool is_full = was_asked || !trusts_locations();
  const uint64_t step_bytes = asked_step_bytes_.exchange(0);
  const bool reclaims = reclaims_next_.exchange(false) || is_disk_low_;
  Outcome outcome = is_full           ? full_compaction()
                    : step_bytes != 0 ? single_step(step_bytes)
                    : reclaims        ? reclaim()
                                      : generational_compaction(false);
  if (outcome == Outcome::kStepped) outcome = reclaim(true);
  previous_began_ms_ = began_ms;
  note_outcome(outcome, request);
  if (lacks_room(outcome)) {
    note_shortage(was_asked);
    give_space_back(outcome);
  }
  if (!was_asked) writer_.give_up_hold(hold_ms);
  const int64_t took_ms = monotonic_clock_ms() - began_ms;
  aof.compaction_took_s.store(took_ms / 1000);
  note_setback(outcome, was_asked, took_ms);
  if (outcome == Outcome::kEnded) log_end(is_full, took_ms);
  if (outcome != Outcome::kAborted && !worker_.is_stopping()) on_end_();
}

std::string Compactor::obstacle() {
  const MutexLock lock(mutex_);
  return obstacle_;
}

// After each slice. At an obstacle it sleeps until the next attempt (G7).
void Compactor::note_obstacle(const std::string& obstacle) {
  constexpr std::chrono::milliseconds kRetryAfter{500};
  if (obstacle != this->obstacle()) {
    if (!obstacle.empty())
      log::warning("aof", "the compaction cannot continue, so the AOF grows: %s", obstacle.c_str());
    server_.aof.compaction_ok.store(obstacle.empty());
  }
  MutexLock lock(mutex_);
  obstacle_ = obstacle;
  lock.unlock();
  if (obstacle.empty() || stopped()) return;
  // A client must be able to delete the key.
  if (writer_.holds_for_drain()) writer_.give_up_hold(server_.aof.holds_since_ms.load());
  worker_.wait_for(kRetryAfter);
}

void Compactor::note_outcome(Outcome outcome, uint64_t request) {
  AppendOnlyLogState& aof = server_.aof;
  if (outcome == Outcome::kNothingToFree) return;
  if (outcome == Outcome::kEnded || !stopped()) aof.compaction_ok.store(outcome == Outcome::kEnded);
  may_keep_ = outcome != Outcome::kKeptFilesFailed;
  if (outcome == Outcome::kAborted) {
    trusted_incarnation_.store(kNoIncarnation);
    const MutexLock lock(mutex_);
    wanted_ |= !stopped();
  }
  if (outcome != Outcome::kEnded) return;
  hurries_.store(false);
  served_.store(request);
  aof.compactions.fetch_add(1);
}

void Compactor::log_end(bool was_full, int64_t took_ms) const {
  const AppendOnlyLogState& aof = server_.aof;
  const auto copied = static_cast<unsigned long long>(aof.copied.load() - aof.copied_before.load());
  if (was_full) {
    log::info("aof", "the AOF is rewritten bytes=%llu ms=%lld", copied,
              static_cast<long long>(took_ms));
  } else {
    log::info("aof", "the AOF is compacted bytes=%llu living=%llu copied=%llu ms=%lld",
              static_cast<unsigned long long>(aof.bytes.load()),
              static_cast<unsigned long long>(aof.base_bytes.load()), copied,
              static_cast<long long>(took_ms));
  }
}

}  // namespace cobnut::aof
