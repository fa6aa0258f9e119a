#include "store/sweep.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "store/pending_writes.h"

namespace cobnut::store {

void Sweep::begin(bool takes_new, uint64_t last_number, int64_t now_ms) {
  steps_.clear();
  due_deletes_ = 0;
  number_++;
  takes_new_ = takes_new;
  last_number_ = last_number;
  now_ms_ = now_ms;
  next_retry_ms_ = oldest_ms_ = INT64_MAX;
}

bool Sweep::look_at(const std::string& key, const OutboxEntry& entry, size_t shard) {
  const int64_t retry_ms = entry.retry_state.retry_ms;
  note_age(entry);
  if (retry_ms > now_ms_) return note_retry(retry_ms), false;
  const uint64_t deleted = delete_number_of(entry);
  const bool is_due =
      takes_new_ ? entry.since_number <= last_number_ : deleted != 0 && deleted <= last_number_;
  if (retry_ms == 0 && !(is_due && entry.set_aside.empty())) return false;
  steps_.push_back({key, static_cast<uint32_t>(shard), entry.retry_state.failures, entry.order,
                    entry.first_write, deleted});
  due_deletes_ += deleted != 0;
  return true;
}

void Sweep::keep_deletes_if(const std::function<bool(Step&)>& keeps) {
  for (Step& step : std::exchange(steps_, {})) {
    if (step.delete_number == 0 || keeps(step)) steps_.push_back(std::move(step));
  }
}

// Retries change their direction with each failure. So a chain of rows that refer to each other
// passes in two sweeps, whichever way it runs.
void Sweep::sort(bool newest_first) {
  const auto rank = [](const Step& step) {
    return std::tuple(step.failures, step.failures % 2 == 0 ? step.order : ~step.order,
                      step.delete_number);
  };
  std::ranges::sort(steps_, {}, rank);
  if (!newest_first) return;
  auto end = std::ranges::find_if(steps_, &Step::failures);
  while (end != steps_.begin() && (end - 1)->horizon != 0) --end;  // O15
  if (end != steps_.begin()) std::rotate(steps_.begin(), end - 1, end);
}

void Sweep::note_age(const OutboxEntry& entry) {
  if (entry.set_aside.empty()) oldest_ms_ = std::min(oldest_ms_, entry.since_ms);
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
