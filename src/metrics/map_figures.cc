#include "metrics/map_figures.h"

namespace cobnut {
namespace {

template <auto kField>
std::optional<uint64_t> of_map(const MapFacts& map) {
  return map.*kField;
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
};

}  // namespace

std::span<const MapFigure> map_figures() { return kMapFigures; }

}  // namespace cobnut
