#include "keyspace/eviction/duel.h"

#include <algorithm>

namespace cobnut {

// The loop has no early exit, so that the compiler uses vectors. Of equal tags it finds the last.
uint32_t Duel::find_in(const Tags& tags, Tag tag) {
  int16_t found = 0, number = 0;
  for (const Tag each : tags) {
    number++;
    found = std::max(found, static_cast<int16_t>(-static_cast<int>(each == tag) & number));
  }
  return found == 0 ? kWays : static_cast<uint32_t>(found - 1);
}

// ---- the models

void Duel::RecencyModel::use(Tag tag, uint32_t way) {
  std::shift_right(tags_.begin(), tags_.begin() + std::min(way + 1, kWays), 1);
  tags_.front() = tag;
}

void Duel::RecencyModel::remove(uint32_t way) {
  std::shift_left(tags_.begin() + way, tags_.end(), 1);
  tags_.back() = 0;
}

bool Duel::ProbationModel::hit(uint32_t way) {
  constexpr uint8_t kHitsMax = 3;
  if (hits_[way] == kHitsMax) return false;
  hits_[way]++;
  return true;
}

void Duel::ProbationModel::insert(Tag tag) {
  if (const uint32_t ghost = find_in(ghosts_, tag); ghost != kWays) {
    ghosts_[ghost] = 0;
    return settle(tag);
  }
  if (const Tag due = tags_[oldest_]; due != 0)
    hits_[oldest_] >= 2 || free_way() != kWays ? settle(due) : remove(oldest_);
  tags_[oldest_] = tag;
  hits_[oldest_] = 0;
  if (++oldest_ == kRingWays) oldest_ = 0;
}

void Duel::ProbationModel::remove(uint32_t way) {
  ghosts_[oldest_ghost_++ % kWays] = std::exchange(tags_[way], 0);
}

uint32_t Duel::ProbationModel::free_way() const {
  const uint32_t way = find(0);
  return way < kRingWays ? kWays : way;
}

// A clock with counts stands for the hand of the table.
void Duel::ProbationModel::settle(Tag tag) {
  uint32_t way = free_way();
  while (way == kWays) {
    if (hits_[hand_]-- == 0) {
      way = hand_;
      remove(way);
    }
    if (++hand_ == kWays) hand_ = kRingWays;
  }
  tags_[way] = tag;
  hits_[way] = 0;
}

// Where the server hits and a model misses, the model stores the key, as its client would. An
// insertion is no hit for a model that has the key, because its client would not have written.
int Duel::Set::play(KeyEvent event, Tag tag) {
  using enum KeyEvent;
  if (event == kReadAfterLoad)
    return tag == last_inserted ? std::exchange(point_of_last_inserted, 0) : 0;
  const uint32_t recency_way = recency.find(tag), probation_way = probation.find(tag);
  const bool in_recency = recency_way != kWays, in_probation = probation_way != kWays;
  const int point = int{in_probation} - int{in_recency};
  bool is_hottest = false;
  if (event == kDeleted) {
    if (in_recency) recency.remove(recency_way);
    if (in_probation) probation.remove(probation_way);
  } else if (event != kMissed || in_recency || in_probation) {
    recency.use(tag, recency_way);
    if (!in_probation) probation.insert(tag);
    if (in_probation && event != kInserted) is_hottest = !probation.hit(probation_way);
  }
  hottest.store(is_hottest ? tag : Tag{0}, std::memory_order_relaxed);
  absent.store(event == kMissed && !in_recency && !in_probation ? tag : Tag{0},
               std::memory_order_relaxed);
  if (event == kInserted) {
    last_inserted = tag;
    point_of_last_inserted = point;
  }
  return event == kRead || event == kMissed ? point : 0;
}

// ---- the duel

[[gnu::noinline]] void Duel::play(KeyEvent event, Position position) {
  constexpr auto kRelaxed = std::memory_order_relaxed;
  const uint64_t mixed = position * 0x9e3779b97f4a7c15;
  const Tag tag = std::max<Tag>(static_cast<Tag>(mixed >> 32), 1);
  Set& set = sets_[(mixed >> 48) * set_count_.load(kRelaxed) >> 16];
  if (event != KeyEvent::kDeleted && set.hottest.load(kRelaxed) == tag) return;
  if (event == KeyEvent::kMissed && set.absent.load(kRelaxed) == tag) return;
  if (set.is_busy.exchange(true, std::memory_order_acquire)) return;
  const int point = set.play(event, tag);
  set.is_busy.store(false, std::memory_order_release);
  if (point != 0) add_point(point);
}

// The lead has limits, so that a new load soon wins. Probation may save up more, since its end
// loses the ghosts. Of two points at the same time, one may be lost.
void Duel::add_point(int point) {
  constexpr int kWinningLead = 8, kLeadMax = 64;
  const int lead =
      std::clamp(lead_.load(std::memory_order_relaxed) + point, -kWinningLead, kLeadMax);
  lead_.store(lead, std::memory_order_relaxed);
  if (favours_probation() ? lead == -kWinningLead : lead >= kWinningLead)
    favours_probation_.store(lead > 0, std::memory_order_relaxed);
}

// Two threads may count at once. They get nearly the same number, so their stores may mix.
[[gnu::noinline]] void Duel::fit_sample() {
  constexpr uint64_t kKeysPerSampled = 8;
  const uint64_t counted = count_keys_(), keys = counted > kFewKeys ? counted : 1;
  const uint64_t before = keys_.load();
  if (keys >= before - before / 16 && keys <= before + before / 16) return;
  const uint64_t sets = std::clamp<uint64_t>(keys / kKeysPerSampled / kWays, 1, kSetsMax);
  keys_.store(keys);
  set_count_.store(static_cast<uint32_t>(sets));
  sampled_below_.store(keys > kFewKeys ? static_cast<uint32_t>((sets * kWays << 32) / keys) : 0);
  if (keys <= kFewKeys) favours_probation_.store(false);
}

void Duel::pause() {
  sampled_below_.store(0);
  keys_.store(0);
}

void Duel::start_over() {
  if (!is_fitted() && !favours_probation()) return;
  pause();
  lead_.store(0);
  favours_probation_.store(false);
}

}  // namespace cobnut
