#include "executor/mirror/mirror_slots.h"

#include "base/clock.h"

namespace cobnut {

MirrorSlots::Reader::Reader(MirrorSlots& slots) : slots_(slots) {
  const MutexLock lock(slots_.mutex_);
  query_ = slots_.queries_.insert(slots_.queries_.end(), {.number = slots_.queries_begun_++});
}

MirrorSlots::Reader::~Reader() {
  const MutexLock lock(slots_.mutex_);
  slots_.queries_.erase(query_);
}

bool MirrorSlots::Reader::has_lost_rows_of(const std::bitset<kSlots>& slots) const {
  const MutexLock lock(slots_.mutex_);
  return (query_->shrunk & slots).any();
}

bool MirrorSlots::give_up(uint32_t slot) {
  if (is_given_up_[slot].exchange(true)) return false;
  moves_++;
  return true;
}

void MirrorSlots::take(uint32_t slot) {
  taken_ms_.resize(kSlots, INT64_MIN);
  taken_ms_[slot] = monotonic_clock_ms();
  is_given_up_[slot].store(false);
  moves_++;
}

void MirrorSlots::note_removal(uint32_t slot) {
  const MutexLock lock(mutex_);
  for (Query& query : queries_) query.shrunk.set(slot);
}

uint64_t MirrorSlots::queries_begun() const {
  const MutexLock lock(mutex_);
  return queries_begun_;
}

bool MirrorSlots::have_queries_ended(uint64_t count) const {
  const MutexLock lock(mutex_);
  return queries_.empty() || queries_.front().number >= count;
}

}  // namespace cobnut
