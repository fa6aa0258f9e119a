#include "metrics/map_metrics.h"

#include <functional>

namespace cobnut {
namespace {

template <auto kField>
std::optional<uint64_t> of_map(const MapStats& map) {
  return map.*kField;
}

template <auto kField>
std::optional<uint64_t> of_store(const MapStats& map) {
  return map.store ? std::optional<uint64_t>((*map.store).*kField) : std::nullopt;
}

template <auto kField>
std::optional<uint64_t> of_follower(const MapStats& map) {
  if (!map.store || !map.store->follow) return std::nullopt;
  return (*map.store->follow).*kField;
}

template <auto kMember>
std::optional<uint64_t> of_compression(const MapStats& map) {
  return map.compression ? std::optional(std::invoke(kMember, *map.compression)) : std::nullopt;
}

template <auto kField>
std::optional<uint64_t> of_tiered(const MapStats& map) {
  return map.tier ? std::optional((*map.tier).*kField) : std::nullopt;
}

using enum MetricKind;

constexpr MapMetric kMapMetrics[] = {
    {"keys", kGauge, of_map<&MapStats::keys>, "keys of the map on this node"},
    {"bytes", kGauge, of_map<&MapStats::bytes>, "their entries and their places in the table"},
    {"max_keys", kGauge, of_map<&MapStats::max_keys>, "max-size in keys; 0: none"},
    {"max_bytes", kGauge, of_map<&MapStats::max_bytes>, "max-size in bytes; 0: none"},
    {"hits", kCounter, of_map<&MapStats::hits>, "reads that found their key"},
    {"misses", kCounter, of_map<&MapStats::misses>, "reads that found no key"},
    {"evicted", kCounter, of_map<&MapStats::evicted>, "keys removed for max-size or maxmemory"},
    {"expired", kCounter, of_map<&MapStats::expired>, "keys removed for their TTL or max-idle"},
    {"refused", kCounter, of_map<&MapStats::refused>, "writes refused because the map was full"},
    {"keys_to_sort", kGauge, of_map<&MapStats::keys_to_reassign>,
     "keys of the node that the walk after a change of maps has yet to look at"},
    {"compressed_values", kGauge, of_compression<&CompressionStats::values>,
     "strings of the map that are compressed"},
    {"compressed_bytes", kGauge, of_compression<&CompressionStats::stored_bytes>,
     "the size of these strings in memory"},
    {"compression_saved_bytes", kGauge, of_compression<&CompressionStats::saved_bytes>,
     "so much more they would take without compression"},
    {"compression_ratio_percent", kGauge, of_compression<&CompressionStats::ratio_percent>,
     "their plain size in percent of compressed_bytes"},
    {"compression_dictionaries", kGauge, of_compression<&CompressionStats::dictionaries>,
     "dictionaries that the map has in memory"},
    {"cold_keys", kGauge, of_tiered<&MapTierStats::cold_keys>, "keys whose value is in the tier"},
    {"cold_bytes", kGauge, of_tiered<&MapTierStats::cold_bytes>, "the size of these values"},
    {"tierable_bytes", kGauge, of_tiered<&MapTierStats::tierable_bytes>,
     "the memory of values that can still move to the tier"},
    {"store_up", kGauge, of_store<&StoreStats::is_up>, "0: the last load or write has failed"},
    {"store_fenced", kGauge, of_store<&StoreStats::is_fenced>,
     "1: another server writes under this one's name"},
    {"store_loads", kCounter, of_store<&StoreStats::loads>, "keys that the store was asked for"},
    {"store_rows_written", kCounter, of_store<&StoreStats::rows_written>,
     "changes that the store has taken"},
    {"store_rows_refused", kCounter, of_store<&StoreStats::rows_refused>,
     "changes that the store has refused"},
    {"store_failures", kCounter, of_store<&StoreStats::failures>,
     "questions and batches that found the store away"},
    {"store_questions", kCounter, of_store<&StoreStats::queries>,
     "questions for rows, each of up to 100 keys"},
    {"store_questions_us", kCounter, of_store<&StoreStats::queries_us>,
     "microseconds that the store took for them"},
    {"store_batches", kCounter, of_store<&StoreStats::batches>, "batches of writes that were sent"},
    {"store_batches_us", kCounter, of_store<&StoreStats::batches_us>,
     "microseconds that the store took for them"},
    {"outbox_keys", kGauge, of_store<&StoreStats::outbox_keys>,
     "keys whose last change the store lacks"},
    {"outbox_bytes", kGauge, of_store<&StoreStats::outbox_bytes>, "the memory of these changes"},
    {"outbox_set_aside", kGauge, of_store<&StoreStats::set_aside>,
     "those of them that wait for MAP.STORE RETRY or DROP"},
    {"outbox_oldest_ms", kGauge, of_store<&StoreStats::oldest_ms>,
     "how long the oldest of the others has waited"},
    {"store_following", kGauge, of_follower<&FollowStats::has_stream>,
     "1: the store reports its changes to this node"},
    {"store_stale_ms", kGauge, of_follower<&FollowStats::stale_ms>,
     "memory shows each commit that is older than this"},
    {"store_invalidations", kCounter, of_follower<&FollowStats::invalidations>,
     "changed keys that the store has reported"},
    {"store_resets", kCounter, of_follower<&FollowStats::resets>,
     "how often all keys were dropped because any row may have changed"},
};

}  // namespace

std::span<const MapMetric> map_metrics() { return kMapMetrics; }

}  // namespace cobnut
