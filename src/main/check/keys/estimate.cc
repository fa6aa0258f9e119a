#include "main/check/keys/estimate.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "main/check/keys/prefixes.h"
#include "main/check/keys/trial_keyspace.h"

namespace cobnut::check {
namespace {

// The limits for one prefix. Its values must be enough to train a dictionary and to try it.
constexpr size_t kMeasuredKeysMax = 5000;
constexpr size_t kMeasuredBytesMax = 16 << 20;
// The limits for one call of ValueReader::fetch().
constexpr size_t kFetchedKeysMax = 50;
constexpr double kFetchedBytesMax = 2 << 20;

// The measured keys of one prefix.
class PrefixTrial {
 public:
  // It appends the expiry times of its keys to `expiry_times`.
  PrefixTrial(const Census& census, std::vector<int64_t>& expiry_times)
      : trial_(census.options),
        threshold_(census.sample.threshold()),
        expiry_times_(expiry_times) {}

  // The keys that come before any other one are again a priority sample.
  Status load(SampledKeys keys, ValueReader& reader) {
    std::ranges::sort(keys, std::greater(), &SampledKey::priority);
    std::span<const SampledKey* const> left = keys;
    while (!left.empty() && keys.size() - left.size() < kMeasuredKeysMax && !is_full()) {
      const std::span<const SampledKey* const> batch = left.first(batch_size(left));
      left = left.subspan(batch.size());
      Result<std::vector<FetchedValue>> values = reader.fetch(batch);
      RETURN_IF_ERROR(values);
      for (size_t i = 0; i < batch.size(); i++) add(*batch[i], (*values)[i]);
    }
    if (!left.empty()) threshold_ = left[0]->priority;
    return Ok{};
  }

  void measure(PrefixEstimate& estimate) {
    if (measured_.empty()) return;
    const double factor = estimate.keys / static_cast<double>(measured_.size());
    trial_.share_field_names(factor);
    const double plain = ratio_of_memory() * estimate.bytes_there;
    const auto dictionary = static_cast<double>(trial_.compress(factor));
    estimate.bytes_here = plain;
    estimate.bytes_compressed =
        std::min(plain, ratio_of_memory() * estimate.bytes_there + dictionary);
  }

 private:
  struct Measured {
    const SampledKey* key;
    std::optional<std::string> name;  // in the trial, if it has a body
    double scale, other_bytes;
  };

  bool is_full() { return trial_.keyspace().used_bytes() >= kMeasuredBytesMax; }

  static size_t batch_size(std::span<const SampledKey* const> keys) {
    size_t count = 0;
    for (double bytes = 0;
         count < std::min(keys.size(), kFetchedKeysMax) && bytes < kFetchedBytesMax;)
      bytes += std::min<double>(keys[count++]->bytes, kWholeValueBytesMax);
    return count;
  }

  void add(const SampledKey& key, const FetchedValue& value) {
    if (value.body.empty() && value.other_bytes == 0) return;
    std::optional<std::string> name;
    if (!value.body.empty()) {
      name = trial_.add(key, value);
      if (!name) return;
    }
    if (value.expiry_ms != kNoExpiry) expiry_times_.push_back(value.expiry_ms);
    measured_.push_back({&key, std::move(name), value.scale, value.other_bytes});
  }

  // Returns the memory here for each byte there.
  double ratio_of_memory() {
    double here = 0, there = 0;
    for (const Measured& each : measured_) {
      const double stored = each.name ? static_cast<double>(trial_.bytes_of(*each.name)) : 0;
      const double weight = each.key->weight(threshold_);
      here += weight * (stored * each.scale + each.other_bytes);
      there += weight * each.key->bytes;
    }
    return here / there;
  }

  TrialKeyspace trial_;
  double threshold_;
  std::vector<int64_t>& expiry_times_;
  std::vector<Measured> measured_;
};

PrefixEstimate totals_of(const KeyGroup& group, double threshold) {
  PrefixEstimate estimate;
  estimate.label = group.is_whole_name ? group.prefix : group.prefix + "*";
  if (group.prefix.empty()) estimate.label = "(other keys)";
  for (const SampledKey* key : group.keys) {
    estimate.keys += key->weight(threshold);
    estimate.bytes_there += key->weight(threshold) * key->bytes;
  }
  return estimate;
}

// Each prefix pays for the tables by its number of keys.
void add_tables(double tables, std::vector<PrefixEstimate>& estimates) {
  double keys = 0;
  for (const PrefixEstimate& estimate : estimates) keys += estimate.keys;
  for (PrefixEstimate& estimate : estimates) {
    if (!estimate.bytes_here || !estimate.bytes_compressed) continue;
    *estimate.bytes_here += tables * estimate.keys / keys;
    *estimate.bytes_compressed += tables * estimate.keys / keys;
  }
}

PrefixEstimate sum_of(const std::vector<PrefixEstimate>& estimates, double empty_server) {
  const auto add = [](std::optional<double>& sum, std::optional<double> bytes) {
    sum = sum && bytes ? std::optional(*sum + *bytes) : std::nullopt;
  };
  PrefixEstimate total{
      .label = "(total)", .bytes_here = empty_server, .bytes_compressed = empty_server};
  for (const PrefixEstimate& estimate : estimates) {
    total.keys += estimate.keys;
    total.bytes_there += estimate.bytes_there;
    add(total.bytes_here, estimate.bytes_here);
    add(total.bytes_compressed, estimate.bytes_compressed);
  }
  return total;
}

}  // namespace

Result<std::vector<PrefixEstimate>> estimate_memory(const Census& census, ValueReader& reader) {
  std::vector<PrefixEstimate> estimates;
  std::vector<int64_t> expiry_times;
  for (KeyGroup& group : group_by_prefix(census.sample)) {
    PrefixEstimate& estimate = estimates.emplace_back(totals_of(group, census.sample.threshold()));
    PrefixTrial trial(census, expiry_times);
    RETURN_IF_ERROR(trial.load(std::move(group.keys), reader));
    trial.measure(estimate);
  }
  const double empty_server = measure_tables({}, {});
  add_tables(measure_tables(census.databases, expiry_times) - empty_server, estimates);
  estimates.push_back(sum_of(estimates, empty_server));
  return estimates;
}

}  // namespace cobnut::check
