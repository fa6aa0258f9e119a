#include "types/suggestion/suggestion.h"

namespace cobnut::suggestion {
namespace {

// The leaders of two groups, among which those of their union are.
class Contenders {
 public:
  Contenders(const Leaders& one, const Leaders& other) {
    std::ranges::copy(other.scores, std::ranges::copy(one.scores, scores.begin()).out);
    std::ranges::copy(other.lengths, std::ranges::copy(one.lengths, lengths.begin()).out);
  }

  size_t best_at(size_t typed) const {
    size_t best = 0;
    for (size_t i = 1; i < scores.size(); i++) {
      if (merit(i, typed) > merit(best, typed)) best = i;
    }
    return best;
  }

  // Returns the longest prefix, up to `until`, for which the best one at `typed` still leads.
  size_t end_of_lead(size_t best, size_t typed, size_t until) const {
    const auto leads = [&](size_t at) { return merit(best, at) >= merit(best_at(at), at); };
    if (leads(until)) return until;
    while (until - typed > 1) {
      const size_t middle = (typed + until) / 2;
      if (leads(middle)) {
        typed = middle;
      } else {
        until = middle;
      }
    }
    return typed;
  }

  std::array<float, 2 * Leaders::kCount> scores;
  std::array<uint16_t, 2 * Leaders::kCount> lengths;

 private:
  // The square of the rank, with its sign.
  double merit(size_t i, size_t typed) const {
    const double score = scores[i];
    return score * std::abs(score) / static_cast<double>(1 + lengths[i] - typed);
  }
};

// Whether some leader ranks at least as high as this suggestion, for each prefix.
bool outranks(const Leaders& leaders, float score, uint16_t length) {
  for (size_t i = 0; i < Leaders::kCount; i++) {
    const bool is_length_better =
        score > 0 ? leaders.lengths[i] <= length : leaders.lengths[i] >= length;
    if (leaders.scores[i] >= score && is_length_better) return true;
  }
  return false;
}

}  // namespace

void Leaders::add(const Leaders& other) {
  until = std::min(until, other.until);
  if (until < kTypedMin) return;
  bool stays = true;
  for (size_t i = 0; i < kCount; i++) stays &= outranks(*this, other.scores[i], other.lengths[i]);
  if (stays) return;

  const Contenders contenders(*this, other);
  size_t covered = kTypedMin - 1, best = 0;
  for (size_t i = 0; i < kCount; i++) {
    if (covered < until) {
      best = contenders.best_at(covered + 1);
      covered = contenders.end_of_lead(best, covered + 1, until);
    }
    scores[i] = contenders.scores[best];
    lengths[i] = contenders.lengths[best];
  }
  until = static_cast<uint16_t>(covered);
}

float Leaders::best_rank(size_t typed) const {
  float best = rank_of(scores[0], lengths[0], typed);
  for (size_t i = 1; i < kCount; i++) best = std::max(best, rank_of(scores[i], lengths[i], typed));
  return best;
}

}  // namespace cobnut::suggestion
