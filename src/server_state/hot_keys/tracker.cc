#include "server_state/hot_keys/tracker.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "base/ticks.h"

namespace cobnut {

HotKeyTracker::Clocks HotKeyTracker::Clocks::now() {
  const auto ms = [](const timeval& time) { return time.tv_sec * 1000 + time.tv_usec / 1000; };
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return {monotonic_clock_ms(), wall_clock_ms(), ms(usage.ru_utime), ms(usage.ru_stime)};
}

HotKeyTracker::Tally::Tally(const HotKeySettings& wanted) : settings(wanted) {
  // A table takes 256 KiB, and 4 MiB more if all names are long.
  constexpr size_t kBuckets = 1024, kNameBytesMax = 1024;
  if (settings.by_cpu) by_ns.emplace(kBuckets, kNameBytesMax);
  if (settings.by_net) by_bytes.emplace(kBuckets, kNameBytesMax);
}

// As on Redis, keys of one name in different databases count as one.
void HotKeyTracker::Tally::add(std::span<const Key> keys, CommandCost cost) {
  totals.all += cost;
  if (settings.slots && !(*settings.slots)[slot_of(keys.front().position)]) return;
  totals.in_slots += cost;
  if (fast_random() % static_cast<uint64_t>(settings.sample_ratio) != 0) return;
  totals.sampled += cost;
  const CommandCost share{cost.ns / keys.size(), cost.bytes / keys.size()};
  totals.key_bytes += share.bytes * keys.size();
  for (const Key& key : keys) {
    if (by_ns) by_ns->add(key, 0, share.ns);
    if (by_bytes) by_bytes->add(key, 0, share.bytes);
  }
}

void HotKeyTracker::add(size_t loop_index, std::span<const Key> keys, CommandCost cost) {
  const uint64_t began = ticks();
  PerLoop& loop = loops_[loop_index];
  const MutexLock lock(loop.mutex);
  if (loop.tally == nullptr || !loop.tally->is_open) return;  // the batch began before STOP
  loop.tally->add(keys, cost);
  loop.overhead_ns.add(ticks_to_ns(std::max(ticks(), began) - began, tick_scale()));
}

// The old one is freed after the mutex is released.
void HotKeyTracker::replace_tally(PerLoop& loop, std::unique_ptr<Tally> tally) {
  const MutexLock lock(loop.mutex);
  loop.tally.swap(tally);
  loop.overhead_ns.clear();
}

bool HotKeyTracker::start(const HotKeySettings& settings) {
  const MutexLock lock(mutex_);
  if (is_active()) return false;
  for (PerLoop& loop : loops_) replace_tally(loop, std::make_unique<Tally>(settings));
  run_ = Run{settings, Clocks::now(), std::nullopt};
  state_.set_reading(HotKeyState::kTracker, true);
  return true;
}

void HotKeyTracker::end_run() {
  state_.set_reading(HotKeyState::kTracker, false);
  for (PerLoop& loop : loops_) {
    const MutexLock lock(loop.mutex);
    loop.tally->is_open = false;
  }
  run_->ended = Clocks::now();
}

bool HotKeyTracker::stop() {
  const MutexLock lock(mutex_);
  if (!is_active()) return false;
  end_run();
  return true;
}

void HotKeyTracker::stop_if_due() {
  const MutexLock lock(mutex_);
  if (!is_active() || run_->settings.duration_s == 0) return;
  if (monotonic_clock_ms() - run_->began.monotonic_ms >= run_->settings.duration_s * 1000)
    end_run();
}

bool HotKeyTracker::reset() {
  const MutexLock lock(mutex_);
  if (is_active()) return false;
  for (PerLoop& loop : loops_) replace_tally(loop, nullptr);
  run_.reset();
  return true;
}

std::optional<HotKeyReport> HotKeyTracker::report() {
  // A key may be among the hottest of the server without being so on each loop.
  constexpr size_t kKeysOfLoop = 4 * HotKeySettings::kCountMax;
  const MutexLock lock(mutex_);
  if (!run_) return std::nullopt;
  const Clocks began = run_->began, ended = run_->ended.value_or(Clocks::now());
  HotKeyReport report{.settings = run_->settings,
                      .is_active = is_active(),
                      .began_unix_ms = began.unix_ms,
                      .duration_ms = ended.monotonic_ms - began.monotonic_ms,
                      .user_ms = ended.user_ms - began.user_ms,
                      .system_ms = ended.system_ms - began.system_ms};
  for (PerLoop& loop : loops_) {
    const MutexLock loop_lock(loop.mutex);
    const Tally& tally = *loop.tally;
    report.totals.all += tally.totals.all;
    report.totals.in_slots += tally.totals.in_slots;
    report.totals.sampled += tally.totals.sampled;
    report.totals.key_bytes += tally.totals.key_bytes;
    if (tally.by_ns) tally.by_ns->append_largest(kKeysOfLoop, &report.by_ns);
    if (tally.by_bytes) tally.by_bytes->append_largest(kKeysOfLoop, &report.by_bytes);
  }
  const auto count = static_cast<size_t>(report.settings.count);
  report.by_ns = largest_sums(std::move(report.by_ns), count);
  report.by_bytes = largest_sums(std::move(report.by_bytes), count);
  return report;
}

std::optional<uint64_t> HotKeyTracker::overhead_ms() {
  const MutexLock lock(mutex_);
  if (!run_) return std::nullopt;
  uint64_t all = 0;
  for (const PerLoop& loop : loops_) all += loop.overhead_ns.get();
  return all / 1'000'000;
}

}  // namespace cobnut
