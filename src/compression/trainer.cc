#include "compression/trainer.h"

#include <algorithm>
#include <utility>

namespace cobnut::compression {
namespace {

constexpr size_t kSampleBytesMax = 2 << 20;
// Most bytes that are sampled from one value. A dictionary hardly helps beyond them.
constexpr size_t kPieceBytesMax = 16 << 10;
// Long values end a sample or a window sooner than their number would.
constexpr size_t kEnoughPlainBytes = 4 << 20;
constexpr size_t kHeldOutOneIn = 8;  // one in this many sampled values tests the dictionary
constexpr uint32_t kFailuresMax = 6;

// Shares of the plain size.
constexpr double kUsefulShare = 15.0 / 16;
constexpr double kMuchWorse = 1.25, kClearlyBetter = 0.95;  // factors

double share_with(const Dictionary& dictionary, const std::vector<std::string>& values) {
  Tally tally;
  std::string buffer(kPieceBytesMax, '\0');
  for (const std::string& value : values) {
    const Bytes compressed = dictionary.compress(value, buffer.data());
    tally.add({1, value.size(), compressed.empty() ? value.size() : compressed.size()});
  }
  return tally.share();
}

}  // namespace

bool Model::keeps(const Dictionary& other) const {
  return std::ranges::find(kept, other.serial()) != kept.end();
}

bool Model::is_much_worse(double other_share) const { return other_share > share * kMuchWorse; }

void Trainer::set_sample_values(size_t values) {
  const MutexLock lock(mutex_);
  sample_values_ = values;
}

Model Trainer::model() const {
  const MutexLock lock(mutex_);
  return model_;
}

size_t Trainer::sample_bytes() const {
  const MutexLock lock(mutex_);
  return sampled_.stored_bytes;
}

void Trainer::offer(Bytes text) {
  const MutexLock lock(mutex_);
  if (!wants_values()) return;
  sample_.emplace_back(text.substr(0, kPieceBytesMax));
  sampled_.add({1, text.size(), sample_.back().size()});
  const size_t wanted =
      is_incompressible() ? sample_values_ >> (kFailuresMax - failures_) : sample_values_;
  const bool is_full = sample_.size() >= wanted || sampled_.plain_bytes >= kEnoughPlainBytes ||
                       sampled_.stored_bytes + kPieceBytesMax > kSampleBytesMax;
  if (is_full) phase_.store(Phase::kDue);
}

// Each dictionary costs a walk over all keys. So the map first gets a 16th of its keys anew.
void Trainer::report(uint64_t generation, const Tally& tally, uint64_t keys) {
  const MutexLock lock(mutex_);
  if (phase_.load() != Phase::kWatching || generation != model_.generation) return;
  values_since_training_ += tally.values;
  window_.add(tally);
  if (window_.values < sample_values_ && window_.plain_bytes < kEnoughPlainBytes) return;
  const double share = std::exchange(window_, {}).share();
  if (share <= kUsefulShare && !model_.is_much_worse(share)) {
    model_.share = std::min(model_.share, (3 * model_.share + share) / 4);
    failures_ = 0;
  } else if (values_since_training_ >= keys / 16 && has_room_for_dictionary()) {
    alarming_share_ = share;
    phase_.store(Phase::kSampling);
  }
}

bool Trainer::has_room_for_dictionary() {
  std::erase_if(living_, [](const auto& dictionary) { return dictionary.expired(); });
  return living_.size() < kDictionariesMax;
}

// ---- training

void Trainer::train() {
  const MutexLock training(training_);
  MutexLock lock(mutex_);
  if (!is_due()) return;
  std::vector<std::string> sample = std::exchange(sample_, {});
  const DictionaryPointer old = model_.dictionary;
  const bool is_probe = is_incompressible();
  lock.unlock();
  const bool may_shrink = shrink_together(sample);
  Trained trained = may_shrink && !is_probe ? train_on(std::move(sample), old) : Trained{};
  lock.lock();
  sampled_ = {};
  // If no dictionary is better, what shards have seen is the new normal. They also count the values
  // that shrink too little to be stored so.
  const double seen_share = std::exchange(alarming_share_, 0);
  if (trained.dictionary == nullptr) trained.share = std::max(trained.share, seen_share);
  if (is_probe) {
    is_incompressible_.store(!may_shrink || !has_room_for_dictionary());
    phase_.store(Phase::kSampling);
  } else if (trained.share > kUsefulShare) {
    give_up();
  } else {
    adopt(std::move(trained));
  }
}

// Both dictionaries are tested on values that the new one has not seen.
Trainer::Trained Trainer::train_on(std::vector<std::string> sample,
                                   const DictionaryPointer& old) const {
  std::vector<std::string> taught, held_out;
  for (size_t i = 0; i < sample.size(); i++)
    (i % kHeldOutOneIn == 1 ? held_out : taught).push_back(std::move(sample[i]));
  if (held_out.empty()) return {};
  Trained as_before{.share = old == nullptr ? 1 : share_with(*old, held_out)};
  DictionaryPointer dictionary = Dictionary::train(taught, map_);
  if (dictionary == nullptr) return as_before;
  const double share = share_with(*dictionary, held_out);
  return share < as_before.share * kClearlyBetter ? Trained{std::move(dictionary), share}
                                                  : as_before;
}

void Trainer::give_up() {
  failures_ = std::min(failures_ + 1, kFailuresMax);
  is_incompressible_.store(true);
  phase_.store(Phase::kSampling);
}

// After a failure the old dictionary gets a new generation too, since values were left plain.
void Trainer::adopt(Trained trained) {
  model_.share = trained.share;
  window_ = {};
  values_since_training_ = 0;
  phase_.store(Phase::kWatching);
  if (trained.dictionary == nullptr && failures_ == 0) return;
  if (trained.dictionary != nullptr) {
    living_.emplace_back(trained.dictionary);
    model_.dictionary = std::move(trained.dictionary);
  }
  model_.kept.clear();
  for (const auto& each : living_) {
    if (const DictionaryPointer dictionary = each.lock())
      model_.kept.push_back(dictionary->serial());
  }
  // The oldest retires, which makes room for the next one (Z4).
  if (model_.kept.size() == kDictionariesMax) model_.kept.erase(model_.kept.begin());
  generation_.store(++model_.generation);
}

}  // namespace cobnut::compression
