#include "types/bloom/chunks.h"

namespace cobnut::bloom {
namespace {

struct [[gnu::packed]] DumpedHead {
  uint64_t items;
  uint32_t layers, options, expansion;
};
struct [[gnu::packed]] DumpedLayer {
  uint64_t bytes, bits, items;
  double error_rate, bits_per_item;
  uint32_t hashes;
  uint64_t capacity;
  uint8_t zero;
};
static_assert(sizeof(DumpedHead) == 20 && sizeof(DumpedLayer) == 53);

}  // namespace

std::string header_of(const Filter& filter) {
  std::string header;
  const auto append = [&](const auto& part) {
    header.append(reinterpret_cast<const char*>(&part), sizeof part);
  };
  const Head head = filter.head();
  append(DumpedHead{filter.sum(&Layer::items), head.layers, redis_options(head), head.expansion});
  filter.each_layer([&](const Layer& layer, Bytes) {
    append(DumpedLayer{layer.bytes(), layer.bits, layer.items, layer.error_rate,
                       layer.bits_per_item, static_cast<uint32_t>(layer.hashes), layer.capacity,
                       0});
  });
  return header;
}

std::optional<Outline> read_header(Bytes header) {
  if (header.size() < sizeof(DumpedHead)) return std::nullopt;
  const auto dumped = load_as<DumpedHead>(header.begin());
  const std::optional<Head> head = redis_head(dumped.options, dumped.expansion);
  if (!head || header.size() != sizeof dumped + dumped.layers * sizeof(DumpedLayer))
    return std::nullopt;
  Outline outline{*head};
  LayerCheck check(*head);
  for (size_t at = sizeof dumped; at < header.size(); at += sizeof(DumpedLayer)) {
    const auto each = load_as<DumpedLayer>(&header[at]);
    outline.layers.push_back(
        {each.capacity, each.items, each.bits, each.error_rate, each.bits_per_item, each.hashes});
    if (each.zero != 0 || !check.add(outline.layers.back(), each.bytes)) return std::nullopt;
  }
  if (!check.is_whole() || check.items() != dumped.items) return std::nullopt;
  return outline;
}

Bytes bits_from(const Filter& filter, uint64_t offset) {
  Bytes found;
  filter.each_layer([&](const Layer&, Bytes bits) {
    if (found.empty() && offset < bits.size()) found = bits.substr(offset);
    offset -= bits.size();
  });
  return found;
}

}  // namespace cobnut::bloom
