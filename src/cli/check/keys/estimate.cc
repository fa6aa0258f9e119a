#include "cli/check/keys/estimate.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "cli/check/keys/prefixes.h"
#include "cli/check/keys/trial_keyspace.h"

namespace cobnut::cli::check {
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
  // It adds the expiry times and the doubtful keys to `whole`.
  PrefixTrial(const Census& census, MemoryEstimate& whole)
      : trial_(census.options), threshold_(census.sample.threshold()), whole_(whole) {}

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
    estimate.is_gone = measured_.empty() && has_gone_keys_;
    if (estimate.is_gone) estimate.bytes_here = estimate.bytes_compressed = estimate.bytes_there;
    if (measured_.empty()) return;
    const double factor = estimate.keys / static_cast<double>(measured_.size());
    trial_.share_field_names(factor);
    const double plain = ratio_of_memory() * estimate.bytes_there;
    const auto dictionary = static_cast<double>(trial_.compress(factor));
    for (Measured& each : measured_) each.other_bytes *= each.compressed_share;
    estimate.bytes_here = plain;
    estimate.bytes_compressed =
        std::min(plain, ratio_of_memory() * estimate.bytes_there + dictionary);
  }

 private:
  struct Measured {
    const SampledKey* key;
    std::optional<std::string> name;  // in the trial, if it has a body
    double scale, other_bytes, compressed_share;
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
    has_gone_keys_ |= value.is_gone;
    if (value.body.empty() && value.other_bytes == 0) return;
    std::optional<std::string> name;
    if (!value.body.empty()) {
      bool is_malformed = false;
      name = trial_.add(key, value, &is_malformed);
      if (is_malformed) whole_.unreadable_keys.push_back(key.name);
      if (!name) return;
    }
    if (value.expiry_ms != kNoExpiry) whole_.expiry_times.push_back(value.expiry_ms);
    if (value.is_doubtful) whole_.doubtful_keys.push_back(key.name);
    measured_.push_back(
        {&key, std::move(name), value.scale, value.other_bytes, value.compressed_share});
  }

  // Returns the memory here for each byte there.
  double ratio_of_memory() {
    double here = 0, there = 0;
    for (const Measured& each : measured_) {
      const double stored = each.name ? trial_.scaled_bytes_of(*each.name, each.scale) : 0;
      const double weight = each.key->weight(threshold_);
      here += weight * (stored + each.other_bytes);
      there += weight * each.key->bytes;
    }
    return here / there;
  }

  TrialKeyspace trial_;
  double threshold_;
  MemoryEstimate& whole_;
  std::vector<Measured> measured_;
  bool has_gone_keys_ = false;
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

// Each master pays for a prefix by its share of the prefix's memory in the source.
void add_to_masters(const KeyGroup& group, const PrefixEstimate& estimate, double threshold,
                    std::vector<double>& bytes_by_master) {
  const double ratio = estimate.bytes_here.value_or(0) / estimate.bytes_there;
  for (const SampledKey* key : group.keys)
    bytes_by_master[key->master] += ratio * key->weight(threshold) * key->bytes;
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

Result<MemoryEstimate> estimate_memory(const Census& census, ValueReader& reader) {
  MemoryEstimate whole;
  whole.bytes_by_master.resize(std::max<size_t>(census.masters.size(), 1));
  const double threshold = census.sample.threshold();
  for (const KeyGroup& group : group_by_prefix(census.sample)) {
    PrefixEstimate& estimate = whole.prefixes.emplace_back(totals_of(group, threshold));
    PrefixTrial trial(census, whole);
    RETURN_IF_ERROR(trial.load(group.keys, reader));
    trial.measure(estimate);
    add_to_masters(group, estimate, threshold, whole.bytes_by_master);
  }
  const uint64_t maxmemory = census.options.maxmemory;
  const double empty_server = measure_tables({}, maxmemory, {});
  const double tables = measure_tables(census.databases, maxmemory, whole.expiry_times);
  add_tables(tables - empty_server, whole.prefixes);
  whole.prefixes.push_back(sum_of(whole.prefixes, empty_server));
  return whole;
}

}  // namespace cobnut::cli::check
