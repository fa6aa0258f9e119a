#include "cli/check/keys/trial_keyspace.h"

#include <algorithm>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "compression/trainer.h"
#include "config/loop_count.h"
#include "config/shard_count.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/compression/repacker.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/table/segment.h"
#include "keyspace/values/collection.h"
#include "memory/large.h"
#include "rdb/codec.h"
#include "types/hash/hash_repacker.h"
#include "types/list/list.h"
#include "types/stream/stream.h"

namespace cobnut::cli::check {
namespace {

LargeAllocator& default_allocator() { return large_allocator(AllocatorKind::kPooled); }

// Returns a hash tag for each slot below `slots`.
std::vector<std::string> tags_of_first_slots(uint32_t slots) {
  std::vector<std::string> tags(slots);
  for (uint32_t number = 0, found = 0; found < slots; number++) {
    std::string tag = "{" + std::to_string(number) + "}";
    const uint32_t slot = key_slot(tag);
    if (slot >= slots || !tags[slot].empty()) continue;
    tags[slot] = std::move(tag);
    found++;
  }
  return tags;
}

// A part of a queue stands for its middle, so it keeps only one block plain at each end.
uint32_t list_depth_of(const Options& options, bool is_part) {
  const int64_t depth_max = is_part ? 1 : CompressibleCollection::kPlainDepthMax;
  return static_cast<uint32_t>(std::min(options.list_compress_depth, depth_max));
}

// REQUIRES: it has a compressed block.
double bytes_of_end_blocks(Type type, const CompressibleCollection& queue) {
  if (type == Type::kList) {
    const auto& list = static_cast<const List&>(queue);
    return list.first()->block_bytes + list.last()->block_bytes;
  }
  const auto& blocks = static_cast<const StreamValue&>(queue).block_index();
  return blocks.first()->header().capacity + blocks.last()->header().capacity;
}

// Returns the share of their memory that they keep.
double compress_inner_blocks(Type type, CompressibleCollection& queue) {
  const auto plain = static_cast<double>(queue.bytes());
  queue.set_plain_depth(1);
  while (queue.needs_repacking()) queue.repack_some(true);
  if (queue.compressed_blocks() == 0) return 1;
  const double ends = bytes_of_end_blocks(type, queue);
  return (static_cast<double>(queue.bytes()) - ends) / (plain - ends);
}

}  // namespace

TrialKeyspace::TrialKeyspace(const Options& options)
    : options_(options),
      unpacked_(options),
      keyspace_(0, kSlots, 1, pages_, default_allocator(), wall_clock_ms()) {
  unpacked_.hash_max_listpack_entries = unpacked_.zset_max_listpack_entries = 0;
  unpacked_.set_max_listpack_entries = unpacked_.set_max_intset_entries = 0;
  keyspace_.set_time(timestamp_now(monotonic_clock_ms()));
  keyspace_.keep_locations(options.appendonly);
}

std::optional<TrialKeyspace::Weight> TrialKeyspace::weigh(rdb::Reader& in, uint8_t type,
                                                          bool is_part) {
  while (keyspace_.heap().free_step()) continue;  // It frees the previous value.
  rdb::Loaded loaded(keyspace_);
  if (!rdb::load(in, type, is_part ? unpacked_ : options_, loaded))
    return loaded.empty ? std::optional(Weight()) : std::nullopt;
  const Value& value = loaded.value;
  if (value.collection == nullptr) return Weight{value.bytes.size()};
  Weight weight{value.collection->bytes()};
  CompressibleCollection* const queue = as_compressible(value.type, value.collection);
  if (queue != nullptr && (is_part || weight.bytes > kWholeValueBytesMax))
    weight.compressed_share = compress_inner_blocks(value.type, *queue);
  return weight;
}

// Keys of several databases may have the same name. Then the later one gets another name of about
// the same length.
std::optional<std::string> TrialKeyspace::add(const SampledKey& key, const FetchedValue& value,
                                              bool* is_malformed) {
  rdb::Loaded loaded(keyspace_);
  loaded.plain_depths.list = list_depth_of(options_, value.scale > 1);
  if (!rdb::load(value.body, value.scale > 1 ? unpacked_ : options_, loaded)) {
    *is_malformed = !loaded.empty;
    return std::nullopt;
  }
  std::string name = key.name;
  while (keyspace_.stored(0, Key(Bytes(name)))) {
    const std::string number = std::to_string(renamed_++);
    name.replace(0, number.size(), number);
  }
  if (keyspace_.put(0, Key(Bytes(name)), Found(), loaded.value, value.expiry_ms, Event::kNone) !=
      WriteResult::kOk)
    return std::nullopt;
  loaded.stored();
  compressible_ += loaded.value.type == Type::kString &&
                   compression::has_fitting_size(loaded.value.bytes.size());
  return name;
}

size_t TrialKeyspace::bytes_of(Bytes name) {
  const Found found = keyspace_.stored(0, Key(name));
  return found ? keyspace_.memory_of(0, found) - kPlaceBytes : 0;
}

// Only the two ends of the whole queue stay plain, so those of its part must not be multiplied.
double TrialKeyspace::scaled_bytes_of(Bytes name, double scale) {
  const auto bytes = static_cast<double>(bytes_of(name));
  const Found found = keyspace_.stored(0, Key(name));
  const CompressibleCollection* const queue =
      found ? as_compressible(found->type(), found->collection()) : nullptr;
  if (queue == nullptr || queue->compressed_blocks() == 0) return bytes * scale;
  const double ends = bytes_of_end_blocks(found->type(), *queue);
  const auto plain = static_cast<double>(queue->plain_bytes());
  return ends + (bytes - ends) * (plain * scale - ends) / (plain - ends);
}

// A server learns from one hash in eight.
void TrialKeyspace::share_field_names(double factor) {
  constexpr double kHashesPerSample = 8;
  HashRepacker repacker(keyspace_);
  repacker.repack_all(factor >= kHashesPerSample);
  repacker.repack_all(false);
}

// A dictionary fits the values that it was trained on better than others. So if the server would
// have more values, at most half of these are used for training.
size_t TrialKeyspace::compress(double factor) {
  int64_t training_values = options_.compression_sample;
  if (factor > 1 &&
      factor * static_cast<double>(compressible_) >= static_cast<double>(training_values))
    training_values = std::min(training_values, compressible_ / 2 + 1);
  MapPolicies policies;
  policies[kNoMap].trainer = std::make_shared<compression::Trainer>(kNoMap);
  policies[kNoMap].trainer->set_sample_values(static_cast<size_t>(training_values));
  const size_t before = compression::bytes_of_dictionaries();
  keyspace_.set_maps(std::make_shared<const MapTable>(std::move(policies)));
  Repacker(keyspace_).compress_loaded();
  return beyond(compression::bytes_of_dictionaries(), before);
}

// It fills one shard with dummy keys, and multiplies. A large shard is halved, with its slots,
// until it is cheap to fill.
double measure_tables(std::span<const DatabaseSize> databases, uint64_t maxmemory,
                      std::span<const int64_t> expiry_times) {
  constexpr int64_t kDummyKeysMax = 1 << 16;
  constexpr size_t kDatabasesMax = 1024;  // Further ones share tables in the trial.
  Options options;
  options.maxmemory = maxmemory;
  const size_t threads = loop_count(options.threads, available_cpus(), maxmemory);
  auto parts = static_cast<int64_t>(shard_count(options, threads));
  while (count_keys(databases) / parts > kDummyKeysMax) parts *= 2;
  const size_t tables = std::clamp<size_t>(databases.size(), 1, kDatabasesMax);
  const auto slots = static_cast<uint32_t>(std::max<int64_t>(kSlots / parts, 1));
  const std::vector<std::string> tags = tags_of_first_slots(slots);
  std::mt19937 random;
  PagePool pages;
  Keyspace shard(0, slots, static_cast<int>(tables), pages, default_allocator(), wall_clock_ms());
  shard.set_time(timestamp_now(monotonic_clock_ms()));
  size_t made = 0;
  for (size_t i = 0; i < databases.size(); i++) {
    const DatabaseSize& database = databases[i];
    for (int64_t key = 0; key < (database.keys + parts / 2) / parts; key++, made++) {
      const bool expires = key < database.expiring / parts && !expiry_times.empty();
      const std::string name = tags[random() % slots] + std::to_string(made);
      shard.put(static_cast<int>(i % tables), Key(Bytes(name)), Found(), integer_value(0),
                expires ? expiry_times[made % expiry_times.size()] : kNoExpiry, Event::kNone);
    }
  }
  return static_cast<double>(shard.metadata_bytes()) * static_cast<double>(parts);
}

}  // namespace cobnut::cli::check
