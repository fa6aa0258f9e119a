#include "cli/check/keys/key_sample.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace cobnut::cli::check {
namespace {

size_t text_bytes_of(const SampledKey& key) {
  return key.name.size() + key.type.size() + key.body.size();
}

}  // namespace

double SampledKey::weight(double threshold) const {
  return std::max(stands_for, threshold / bytes);
}

void KeySample::add(SampledKey key) {
  const double fraction = 1 - std::uniform_real_distribution<double>()(random_);
  key.priority = key.stands_for * key.bytes / fraction;
  if (key.priority <= threshold_) return;
  text_bytes_ += text_bytes_of(key);
  keys_.push_back(std::move(key));
  std::ranges::push_heap(keys_, std::greater(), &SampledKey::priority);
  while (keys_.size() > keys_max_ || (text_bytes_ > kTextBytesMax && keys_.size() > 1)) {
    std::ranges::pop_heap(keys_, std::greater(), &SampledKey::priority);
    threshold_ = keys_.back().priority;
    text_bytes_ -= text_bytes_of(keys_.back());
    keys_.pop_back();
  }
}

}  // namespace cobnut::cli::check
