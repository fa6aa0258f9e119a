#include "metrics/map_metrics.h"

#include <functional>

namespace cobnut {
namespace {

template <auto kField>
std::optional<uint64_t> of_map(const MapFacts& map) {
  return map.*kField;
}

template <auto kField>
std::optional<uint64_t> of_store(const MapFacts& map) {
  return map.store ? std::optional<uint64_t>((*map.store).*kField) : std::nullopt;
}

template <auto kField>
std::optional<uint64_t> of_follower(const MapFacts& map) {
  if (!map.store || !map.store->follow) return std::nullopt;
  return (*map.store->follow).*kField;
}

template <auto kMember>
std::optional<uint64_t> of_compression(const MapFacts& map) {
  return map.compression ? std::optional(std::invoke(kMember, *map.compression)) : std::nullopt;
}

template <auto kField>
std::optional<uint64_t> of_tiered(const MapFacts& map) {
  return map.tier ? std::optional((*map.tier).*kField) : std::nullopt;
}

using enum MetricKind;

constexpr MapFigure kMapFigures[] = {
    {"keys", kGauge, of_map<&MapFacts::keys>, "keys of the map on this node"},
    {"bytes", kGauge, of_map<&MapFacts::bytes>, "their entries and their places in the table"},
    {"max_keys", kGauge, of_map<&MapFacts::max_keys>, "max-size in keys; 0: none"},
    {"max_bytes", kGauge, of_map<&MapFacts::max_bytes>, "max-size in bytes; 0: none"},
    {"hits", kCounter, of_map<&MapFacts::hits>, "reads that found their key"},
    {"misses", kCounter, of_map<&MapFacts::misses>, "reads that found no key"},
    {"evicted", kCounter, of_map<&MapFacts::evicted>, "keys removed for max-size or maxmemory"},
    {"expired", kCounter, of_map<&MapFacts::expired>, "keys removed for their TTL or max-idle"},
    {"refused", kCounter, of_map<&MapFacts::refused>, "writes refused because the map was full"},
    {"keys_to_sort", kGauge, of_map<&MapFacts::keys_to_sort>,
     "keys of the node that the walk after a change of maps has yet to look at"},
    {"compressed_values", kGauge, of_compression<&CompressionFacts::values>,
     "strings of the map that are compressed"},
    {"compressed_bytes", kGauge, of_compression<&CompressionFacts::stored_bytes>,
     "the size of these strings in memory"},
    {"compression_saved_bytes", kGauge, of_compression<&CompressionFacts::saved_bytes>,
     "so much more they would take without compression"},
    {"compression_ratio_percent", kGauge, of_compression<&CompressionFacts::ratio_percent>,
     "their plain size in percent of compressed_bytes"},
    {"compression_dictionaries", kGauge, of_compression<&CompressionFacts::dictionaries>,
     "dictionaries that the map has in memory"},
    {"cold_keys", kGauge, of_tiered<&MapTierFacts::cold_keys>, "keys whose value is in the tier"},
    {"cold_bytes", kGauge, of_tiered<&MapTierFacts::cold_bytes>, "the size of these values"},
    {"tierable_bytes", kGauge, of_tiered<&MapTierFacts::tierable_bytes>,
     "the memory of values that can still move to the tier"},
    {"store_up", kGauge, of_store<&StoreFacts::is_up>, "0: the last load or write has failed"},
    {"store_fenced", kGauge, of_store<&StoreFacts::is_fenced>,
     "1: another server writes under this one's name"},
    {"store_loads", kCounter, of_store<&StoreFacts::loads>, "keys that the store was asked for"},
    {"store_rows_written", kCounter, of_store<&StoreFacts::rows_written>,
     "changes that the store has taken"},
    {"store_rows_refused", kCounter, of_store<&StoreFacts::rows_refused>,
     "changes that the store has refused"},
    {"store_failures", kCounter, of_store<&StoreFacts::failures>,
     "questions and batches that found the store away"},
    {"store_questions", kCounter, of_store<&StoreFacts::questions>,
     "questions for rows, each of up to 100 keys"},
    {"store_questions_us", kCounter, of_store<&StoreFacts::questions_us>,
     "microseconds that the store took for them"},
    {"store_batches", kCounter, of_store<&StoreFacts::batches>, "batches of writes that were sent"},
    {"store_batches_us", kCounter, of_store<&StoreFacts::batches_us>,
     "microseconds that the store took for them"},
    {"outbox_keys", kGauge, of_store<&StoreFacts::outbox_keys>,
     "keys whose last change the store lacks"},
    {"outbox_bytes", kGauge, of_store<&StoreFacts::outbox_bytes>, "the memory of these changes"},
    {"outbox_set_aside", kGauge, of_store<&StoreFacts::set_aside>,
     "those of them that wait for MAP.STORE RETRY or DROP"},
    {"outbox_oldest_ms", kGauge, of_store<&StoreFacts::oldest_ms>,
     "how long the oldest of the others has waited"},
    {"store_following", kGauge, of_follower<&FollowFacts::has_stream>,
     "1: the store reports its changes to this node"},
    {"store_stale_ms", kGauge, of_follower<&FollowFacts::stale_ms>,
     "memory shows each commit that is older than this"},
    {"store_invalidations", kCounter, of_follower<&FollowFacts::invalidations>,
     "changed keys that the store has reported"},
    {"store_resets", kCounter, of_follower<&FollowFacts::resets>,
     "how often all keys were dropped because any row may have changed"},
};

}  // namespace

std::span<const MapFigure> map_figures() { return kMapFigures; }

}  // namespace cobnut
