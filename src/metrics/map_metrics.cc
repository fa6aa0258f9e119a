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

// It is 1 if the text is not empty.
template <auto kField>
std::optional<uint64_t> has_store_text(const MapStats& map) {
  return map.store ? std::optional<uint64_t>(!((*map.store).*kField).empty()) : std::nullopt;
}

template <auto kField>
std::optional<uint64_t> of_follower(const MapStats& map) {
  if (!map.store || !map.store->follow) return std::nullopt;
  return (*map.store->follow).*kField;
}

// A replica has none of these, so that it raises no alert.
template <auto kFigure>
std::optional<uint64_t> of_mirror(const MapStats& map) {
  if (!map.store || !map.store->mirror || map.store->mirror->state == MirrorState::kStandby)
    return std::nullopt;
  return std::invoke(kFigure, *map.store->mirror);
}

bool is_whole_mirror(const MirrorStats& mirror) { return mirror.state == MirrorState::kWhole; }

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
    {"bytes", kGauge, of_map<&MapStats::bytes>,
     "memory of the map's keys and values, with their places in the table"},
    {"max_keys", kGauge, of_map<&MapStats::max_keys>, "max-size if it is a number of keys, else 0"},
    {"max_bytes", kGauge, of_map<&MapStats::max_bytes>,
     "max-size in bytes; 0 if there is none, or it is a number of keys"},
    {"hits", kCounter, of_map<&MapStats::hits>, "reads that found their key"},
    {"misses", kCounter, of_map<&MapStats::misses>, "reads that found no key"},
    {"evicted", kCounter, of_map<&MapStats::evicted>,
     "keys evicted for max-size or maxmemory; INFO stats counts them too"},
    {"expired", kCounter, of_map<&MapStats::expired>,
     "keys removed for their TTL or max-idle; INFO stats counts them too"},
    {"refused", kCounter, of_map<&MapStats::refused>,
     "writes that got OOM because the map was full"},
    {"keys_to_sort", kGauge, of_map<&MapStats::keys_to_reassign>,
     "about how many keys of the node the background scan after a change of maps has yet to visit"},
    {"compressed_values", kGauge, of_compression<&CompressionStats::values>,
     "strings of the map that are compressed"},
    {"compressed_bytes", kGauge, of_compression<&CompressionStats::stored_bytes>,
     "the size of compressed strings in memory"},
    {"compression_saved_bytes", kGauge, of_compression<&CompressionStats::saved_bytes>,
     "memory that compression saves"},
    {"compression_ratio_percent", kGauge, of_compression<&CompressionStats::ratio_percent>,
     "uncompressed size in percent of compressed_bytes; 300: a third of the size"},
    {"compression_dictionaries", kGauge, of_compression<&CompressionStats::dictionaries>,
     "dictionaries that the map has in memory"},
    {"cold_keys", kGauge, of_tiered<&MapTierStats::cold_keys>, "keys whose value is in the tier"},
    {"cold_bytes", kGauge, of_tiered<&MapTierStats::cold_bytes>,
     "the size of the values in the tier"},
    {"tierable_bytes", kGauge, of_tiered<&MapTierStats::tierable_bytes>,
     "the memory of values that can still move to the tier"},
    {"store_up", kGauge, of_store<&StoreStats::is_up>,
     "0 if the store is unreachable: the last load or write has failed"},
    {"store_fenced", kGauge, of_store<&StoreStats::is_fenced>,
     "1: another server writes under this one's name"},
    {"store_loads", kCounter, of_store<&StoreStats::loads>, "keys that the store was asked for"},
    {"store_rows_written", kCounter, of_store<&StoreStats::rows_written>,
     "changes that the store has accepted"},
    {"store_rows_refused", kCounter, of_store<&StoreStats::rows_refused>,
     "changes that the store has refused"},
    {"store_failures", kCounter, of_store<&StoreStats::failures>,
     "queries and batches that found the store unreachable"},
    {"store_questions", kCounter, of_store<&StoreStats::queries>,
     "queries that load rows, each for up to 100 keys"},
    {"store_questions_us", kCounter, of_store<&StoreStats::queries_us>,
     "total microseconds of queries; divide by store_questions for the mean latency"},
    {"store_batches", kCounter, of_store<&StoreStats::batches>, "batches of writes that were sent"},
    {"store_batches_us", kCounter, of_store<&StoreStats::batches_us>,
     "total microseconds of batches; divide by store_batches for the mean latency"},
    {"outbox_keys", kGauge, of_store<&StoreStats::outbox_keys>,
     "keys whose last change the store lacks, including dead-lettered ones"},
    {"outbox_bytes", kGauge, of_store<&StoreStats::outbox_bytes>,
     "memory of the changes in the outbox"},
    {"outbox_set_aside", kGauge, of_store<&StoreStats::set_aside>,
     "dead-lettered writes, which wait for MAP.STORE RETRY or DROP"},
    {"outbox_forced_merges", kCounter, of_store<&StoreStats::forced_merges>,
     "changes that have lost their place in the order, because the outbox was full"},
    {"outbox_oldest_ms", kGauge, of_store<&StoreStats::oldest_ms>,
     "the age of the oldest write in the outbox that is not dead-lettered"},
    {"store_held_up", kGauge, has_store_text<&StoreStats::held_up_by>,
     "1: writes wait for one that the store does not take, as for a locked row"},
    {"store_lacks_writers_table", kGauge, has_store_text<&StoreStats::writers_flaw>,
     "1: the table cobnut_writers cannot be used, so a crash can store a write twice"},
    {"store_lost_commits", kCounter, of_store<&StoreStats::lost_commits>,
     "how often the database has lacked writes that it had confirmed"},
    {"store_following", kGauge, of_follower<&FollowStats::has_stream>,
     "1 while this node receives the store's change stream"},
    {"store_stale_ms", kGauge, of_follower<&FollowStats::stale_ms>,
     "reads show each commit that is older than this; with a healthy change stream it stays below "
     "about 1000"},
    {"store_invalidations", kCounter, of_follower<&FollowStats::invalidations>,
     "changed keys that the store has reported"},
    {"store_resets", kCounter, of_follower<&FollowStats::resets>,
     "how often all keys were dropped, or compared by a mirror, because any row may have changed"},
    {"mirror_whole", kGauge, of_mirror<is_whole_mirror>,
     "1 while this master has compared all rows of a mirror, and answers queries"},
    {"mirror_serving", kGauge, of_mirror<&MirrorStats::serves>,
     "1 while a mirror is younger than max-stale, and so answers queries"},
    {"mirror_left_out", kGauge, of_mirror<&MirrorStats::left_out>,
     "rows that a mirror leaves out of its queries, for their content or their key"},
    {"mirror_pass_ms", kGauge, of_mirror<&MirrorStats::pass_ms>,
     "how long a mirror works to compare its table"},
    {"mirror_compared", kGauge, of_mirror<&MirrorStats::compared_keys>,
     "keys that the mirror has compared with their rows since its last reset"},
    {"mirror_scanned", kGauge, of_mirror<&MirrorStats::scanned_rows>,
     "rows of the table that the mirror has scanned since its last reset"},
    {"mirror_pending", kGauge, of_mirror<&MirrorStats::pending_keys>,
     "keys of the mirror that wait for their load"},
};

}  // namespace

std::span<const MapMetric> map_metrics() { return kMapMetrics; }

}  // namespace cobnut
