#include "tier/read_errors.h"

#include <algorithm>

#include "base/clock.h"
#include "base/log.h"

namespace cobnut::tier {
namespace {

constexpr size_t kSuspectsMax = 1024;  // values in further segments never count as lost
constexpr size_t kSuspectsPerCall = 8;
// The time between two reads of the witness of an absent drive, of a suspect, and of known damage.
constexpr int64_t kAwayPeriodMs = 100, kSuspectPeriodMs = 1000, kDamagePeriodMs = 60'000;

}  // namespace

Fault ReadErrors::judge(const Extent& failed, int error) {
  const SuspectId id(failed.address / segment_bytes_, error);
  const uint64_t generation = segments_.generation(failed.address);
  const MutexLock lock(mutex_);
  if (is_away_.load()) return Fault::kFailed;
  if (recent_.size() < kManyErrors) recent_.insert(failed.address);
  if (error == 0 && recent_.size() < kManyErrors) return Fault::kDamaged;
  if (const auto known = suspects_.find(id); known != suspects_.end()) {
    if (known->second.is_damaged && known->second.generation == generation) return Fault::kDamaged;
  } else if (suspects_.size() < kSuspectsMax) {
    suspects_.emplace(id, Suspect{.extent = failed, .generation = generation});
  }
  return Fault::kFailed;
}

void ReadErrors::add_suspect(uint64_t address) {
  const MutexLock lock(mutex_);
  if (recent_.size() < kManyErrors) recent_.insert(address);
}

void ReadErrors::examine(const Extent& witness,
                         const std::function<bool(const Extent&)>& is_readable) {
  if (monotonic_clock_ms() < next_check_ms_) return;
  MutexLock lock(mutex_);
  const Suspects due = due_suspects();
  if (due.empty() && recent_.empty() && !is_away_.load()) return;
  lock.unlock();

  note_witness(is_readable(witness));
  if (is_away_.load()) {
    next_check_ms_ = monotonic_clock_ms() + kAwayPeriodMs;
    return;
  }
  for (const auto& [id, suspect] : due) note_suspect(id, is_readable(suspect.extent));
}

// It also forgets the suspects whose segment has lost its values.
ReadErrors::Suspects ReadErrors::due_suspects() {
  std::erase_if(suspects_, [this](const Suspects::value_type& each) {
    return segments_.stub_bytes_in(each.first.first) == 0 ||
           segments_.generation(each.second.extent.address) != each.second.generation;
  });
  const int64_t now_ms = monotonic_clock_ms();
  Suspects due;
  for (const auto& [id, suspect] : suspects_) {
    if (suspect.due_ms <= now_ms && due.size() < kSuspectsPerCall) due.emplace(id, suspect);
  }
  return due;
}

void ReadErrors::note_witness(bool is_readable) {
  MutexLock lock(mutex_);
  const bool was_away = is_away_.exchange(!is_readable);
  recent_.clear();
  if (!is_readable) suspects_.clear();
  lock.unlock();
  if (was_away && is_readable) log::warning("tier", "reads work again");
  if (!was_away && !is_readable)
    log::warning(
        "tier",
        "disk reads are failing: cold keys are kept, and get -TIER until the disk recovers");
}

void ReadErrors::note_suspect(SuspectId id, bool is_readable) {
  const MutexLock lock(mutex_);
  if (is_readable) return void(suspects_.erase(id));
  const int64_t now_ms = monotonic_clock_ms(), timeout_ms = settings_.timeout_ms.load();
  Suspect& suspect = suspects_[id];
  if (!suspect.fails_since_ms) suspect.fails_since_ms = now_ms;
  suspect.is_damaged |= now_ms - *suspect.fails_since_ms >= timeout_ms;
  suspect.due_ms =
      now_ms + (suspect.is_damaged ? kDamagePeriodMs : std::min(kSuspectPeriodMs, timeout_ms));
}

}  // namespace cobnut::tier
