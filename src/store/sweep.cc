#include "store/sweep.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace cobnut::store {

void Sweep::begin(bool takes_new, uint64_t last_number, int64_t now_ms) {
  steps_.clear();
  number_++;
  takes_new_ = takes_new;
  last_number_ = last_number;
  now_ms_ = now_ms;
  next_retry_ms_ = oldest_ms_ = INT64_MAX;
}

void Sweep::look_at(const std::string& key, const OutboxEntry& entry, size_t shard) {
  const int64_t retry_ms = entry.trouble.retry_ms;
  if (entry.set_aside.empty()) oldest_ms_ = std::min(oldest_ms_, entry.since_ms);
  if (retry_ms > now_ms_) return note_retry(retry_ms);
  if (retry_ms != 0 ||
      (takes_new_ && entry.set_aside.empty() && entry.since_number <= last_number_))
    steps_.push_back({key, static_cast<uint32_t>(shard), entry.trouble.failures, entry.order});
}

// Retries change their direction with each failure. So a chain of rows that refer to each other
// passes in two sweeps, whichever way it runs.
void Sweep::sort(bool newest_first) {
  const auto rank = [](const Step& step) {
    return std::tuple(step.failures, step.failures % 2 == 0 ? step.order : ~step.order);
  };
  std::ranges::sort(steps_, {}, rank);
  const auto retries = std::ranges::find_if(steps_, &Step::failures);
  if (newest_first && retries != steps_.begin()) std::rotate(steps_.begin(), retries - 1, retries);
}

void Sweep::note_retry(int64_t retry_ms) {
  if (retry_ms != 0) next_retry_ms_ = std::min(next_retry_ms_, retry_ms);
}

std::vector<Sweep::Step> Sweep::take(size_t keys_max) {
  std::vector<Step> steps;
  do {
    steps.push_back(std::move(steps_.front()));
    steps_.pop_front();
  } while (steps.size() < keys_max && !has_only_retries() && steps.front().failures == 0);
  return steps;
}

void Sweep::put_back(std::vector<Step> steps) {
  steps_.insert(steps_.begin(), std::make_move_iterator(steps.begin()),
                std::make_move_iterator(steps.end()));
}

void Sweep::abandon() {
  if (!steps_.empty()) next_retry_ms_ = 0;
  steps_.clear();
}

}  // namespace cobnut::store
