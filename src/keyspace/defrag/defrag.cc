#include "keyspace/defrag/defrag.h"

#include <algorithm>
#include <cstring>

#include "base/prefetch.h"

namespace cobnut {
namespace {

constexpr uint32_t kSpansPerStep = 32;
constexpr uint32_t kLinesPerStep = 8;  // up to 80 entries
constexpr uint8_t kRetriesMax = 4;     // rounds in a row that miss keys and gain nothing

}  // namespace

bool Defrag::due(const DefragLimits& limits) {
  if (phase_ != Phase::kIdle) return true;
  if (!limits.on || !pool_.can_defrag()) return false;
  const size_t waste_now = waste();
  const bool has_backed_off = backoff_.is_ended_by(waste_now);
  underway_ = waste_now > (underway_ ? limits.ignore_bytes / 4 : limits.ignore_bytes) &&
              waste_now > pool_.slack_bytes() &&
              waste_now > pool_.used_bytes() / 100 * limits.lower_percent && has_backed_off;
  return underway_;
}

void Defrag::step(const DefragLimits& limits) {
  if (!limits.on && phase_ != Phase::kReopen) begin(Phase::kReopen);
  switch (phase_) {
    case Phase::kIdle:
      held_before_ = pool_.committed_bytes();
      used_before_ = pool_.used_bytes();
      retired_ = 0;
      has_left_blocks_ = false;
      memset(frames_by_fill_, 0, sizeof(frames_by_fill_));
      return begin(Phase::kSurvey);
    case Phase::kSurvey:
      return survey();
    case Phase::kRetire:
      return retire();
    case Phase::kMove:
      return move();
    case Phase::kReopen:
      return reopen();
  }
}

void Defrag::begin(Phase phase) {
  phase_ = phase;
  span_ = 0;
  class_ = 0;
  segment_ = segments_.count(SegmentClass{0});
  line_ = 0;
}

void Defrag::survey() {
  const uint32_t end = std::min(pool_.span_limit(), span_ + kSpansPerStep);
  for (; span_ < end; span_++) {
    const size_t used = pool_.span_used_bytes(span_);
    if (used == 0) continue;
    const size_t bytes = pool_.span_bytes(span_);
    frames_by_fill_[std::min<size_t>(used * kFills / bytes, kFills - 1)] += bytes / kFrameBytes;
  }
  if (span_ == pool_.span_limit()) choose();
}

void Defrag::choose() {
  auto surplus = static_cast<uint32_t>(pool_.surplus_bytes() / kFrameBytes);
  fill_retired_ = 0;
  while (fill_retired_ < kFills - 1 && frames_by_fill_[fill_retired_] <= surplus) {
    surplus -= frames_by_fill_[fill_retired_++];
  }
  last_retired_ = surplus;
  begin(Phase::kRetire);
}

void Defrag::retire() {
  const uint32_t end = std::min(pool_.span_limit(), span_ + kSpansPerStep);
  for (; span_ < end; span_++) {
    const size_t used = pool_.span_used_bytes(span_);
    if (used == 0) continue;
    const size_t bytes = pool_.span_bytes(span_), fill = used * kFills / bytes;
    const auto frames = static_cast<uint32_t>(bytes / kFrameBytes);
    if (fill == fill_retired_ && last_retired_ > 0) {
      last_retired_ -= std::min(last_retired_, frames);
    } else if (fill >= fill_retired_ && !pool_.is_oversized(span_)) {
      continue;
    }
    pool_.retire(span_);
    retired_ += frames;
  }
  if (span_ == pool_.span_limit()) begin(retired_ > 0 ? Phase::kMove : Phase::kReopen);
}

void Defrag::move() {
  const auto segment_class = static_cast<SegmentClass>(class_);
  if (segment_ > segments_.count(segment_class)) {  // some were released since the last slice
    segment_ = segments_.count(segment_class);
    line_ = 0;
  }
  if (segment_ == 0) {
    if (++class_ == kSegmentClasses) return begin(Phase::kReopen);
    segment_ = segments_.count(static_cast<SegmentClass>(class_));
    return;
  }
  Segment* const segment = segments_.at(segment_class, segment_ - 1);
  const uint32_t end = std::min(segment->line_count(), line_ + kLinesPerStep);
  if (!move_lines(segment, line_, end)) return begin(Phase::kReopen);
  line_ = end;
  if (end < segment->line_count()) return;
  line_ = 0;
  segment_--;
}

// False: there is no memory.
bool Defrag::move_lines(Segment* segment, uint32_t begin, uint32_t end) {
  Handle* moves[kLinesPerStep * kLineSlots + 1];
  uint32_t count = 0, keys = 0;
  const auto look_at = [&](Handle* handle) {
    if (!pool_.is_retired(*handle)) return;
    moves[count++] = handle;
    prefetch(pool_.at(*handle));
    prefetch(pool_.at(*handle) + sizeof(Line));
    prefetch(pool_.release_hint(*handle));
  };
  if (begin == 0 && segment->armed != kNoHandle) look_at(&segment->armed);
  for (uint32_t l = begin; l < end; l++) {
    Line& line = segment->lines()[l];
    for_bits(line.present(), [&](uint32_t i) {
      look_at(&line.handles[i]);
      keys++;
    });
  }
  for (uint32_t i = 0; i < count; i++) {
    const Handle moved = pool_.move(*moves[i]);
    if (moved == kNoHandle) return false;
    *moves[i] = moved;
  }
  counts_.moved.add(count);
  counts_.stayed.add(keys - std::min(keys, count));
  return true;
}

void Defrag::reopen() {
  const uint32_t end = std::min(pool_.span_limit(), span_ + kSpansPerStep);
  for (; span_ < end; span_++) has_left_blocks_ |= pool_.reopen(span_);
  if (span_ < pool_.span_limit()) return;
  pool_.shrink_tables();
  // Back off if the round gained nothing, because the next one would do the same. Spans that were
  // added for new keys do not count as a loss. But deletes merge segments, which makes a round miss
  // keys, so after deletes another round may gain more.
  const size_t used = pool_.used_bytes();
  const size_t grown = std::max(used, used_before_) - used_before_;
  const bool gained = pool_.committed_bytes() + retired_ * kFrameBytes / 4 < held_before_ + grown;
  const bool missed = used < used_before_ - used_before_ / 64;
  // Retry a few times, because the table also shrinks long after the deletes, and a few missed keys
  // are enough to keep all retired spans allocated.
  retries_ = has_left_blocks_ && !gained && retries_ < kRetriesMax ? retries_ + 1 : 0;
  backoff_.set(gained || missed || retries_ > 0 ? 0 : waste());
  phase_ = Phase::kIdle;
}

}  // namespace cobnut
