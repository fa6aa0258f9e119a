// A filter is written in the form of the server whose kind it has:
//
//   Redis    items, layers, options, expansion. For each layer: capacity, error rate, hashes, bits
//            per item, bits, 0, the bits as a string, items
//   Valkey   layers, expansion (0: none), error rate, tightening, 1 if the seed is random. For each
//            layer: a string of ValkeyBitsHead and the bits, capacity. Then the last one's items
#include <algorithm>
#include <functional>

#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "rdb/outline.h"
#include "types/bloom/large_filter.h"

namespace cobnut::rdb {
namespace {

using bloom::Layer;

struct [[gnu::packed]] ValkeyBitsHead {
  uint8_t version;
  uint64_t bytes;
  uint32_t hashes;
  std::array<char, 32> seed;
};
static_assert(sizeof(ValkeyBitsHead) == 45);

// Writes one text, which consists of `head` and a layer's bits.
using SaveBits = std::function<void(ModuleWriter& out, Bytes head, Bytes bits)>;

void save_for_redis(ModuleWriter out, const bloom::Filter& filter, const SaveBits& save_bits) {
  const bloom::Head head = filter.head();
  out.number(filter.sum(&Layer::items));
  out.number(head.layers);
  out.number(redis_options(head));
  out.number(head.expansion);
  filter.each_layer([&](const Layer& layer, Bytes bits) {
    out.number(layer.capacity);
    out.real(layer.error_rate);
    out.number(layer.hashes);
    out.real(layer.bits_per_item);
    out.number(layer.bits);
    out.number(0);
    save_bits(out, {}, bits);
    out.number(layer.items);
  });
  out.end();
}

// Valkey would compare a seed that is not random with its own.
void save_for_valkey(ModuleWriter out, const bloom::Filter& filter, const SaveBits& save_bits) {
  const bloom::Head head = filter.head();
  const bloom::Seeding seeding = filter.seeding();
  out.number(head.layers);
  out.number(head.expansion);
  out.real(seeding.error_rate);
  out.real(seeding.tightening);
  out.number(1);
  uint64_t items = 0;
  filter.each_layer([&](const Layer& layer, Bytes bits) {
    const ValkeyBitsHead before{1, bits.size(), static_cast<uint32_t>(layer.hashes), seeding.seed};
    save_bits(out, {reinterpret_cast<const char*>(&before), sizeof before}, bits);
    out.number(layer.capacity);
    items = layer.items;
  });
  out.number(items);
  out.end();
}

void save_filter(Writer& out, const bloom::Filter& filter, const SaveBits& save_bits) {
  if (filter.head().kind == bloom::Flavor::kRedis) {
    save_for_redis({out, kRedisBloomId}, filter, save_bits);
  } else {
    save_for_valkey({out, kValkeyBloomId}, filter, save_bits);
  }
}

void fill_bits(Writer& out, const Gap& gap) { out.raw({gap.block, gap.bytes}); }

bool save_bloom(Writer& out, const Entry& entry, int64_t) {
  save_filter(out, bloom::filter_of(entry), [](ModuleWriter& fields, Bytes head, Bytes bits) {
    if (head.empty()) return fields.text(bits);
    fields.text(std::string(head).append(bits));
  });
  return true;
}

void digest_bloom(Digest& digest, const Entry& entry, int64_t) {
  digest.mix(bloom::filter_of(entry).blob());
}

void append_layer(std::string& blob, const Layer& layer, Bytes bits) {
  const size_t end = blob.size();
  blob.append(sizeof layer, '\0').append(bits);
  put_layer(blob.data(), end, layer);
}

bool load_from_redis(ModuleReader& in, std::string& blob) {
  const uint64_t items = in.number(), layers = in.number(), options = in.number();
  const std::optional<bloom::Head> head = bloom::redis_head(options, in.number());
  if (!head) return false;
  blob = blob_without_layers(*head);
  bloom::LayerCheck check(*head);
  std::string scratch;
  for (uint64_t i = 0; i < layers; i++) {
    Layer layer{.capacity = in.number(), .error_rate = in.real(), .hashes = in.number()};
    layer.bits_per_item = in.real();
    layer.bits = in.number();
    const uint64_t zero = in.number();
    const Bytes bits = in.text(&scratch);
    layer.items = in.number();
    if (zero != 0 || !check.add(layer, bits.size())) return false;
    append_layer(blob, layer, bits);
  }
  return check.is_whole() && check.items() == items;
}

bool load_from_valkey(ModuleReader& in, std::string& blob) {
  const uint64_t layers = in.number(), expansion = in.number();
  bloom::Seeding seeding{.error_rate = in.real(), .tightening = in.real()};
  const auto is_fraction = [](double number) { return number > 0 && number < 1; };
  if (in.number() > 1 || expansion > UINT32_MAX || !is_fraction(seeding.error_rate) ||
      !is_fraction(seeding.tightening))
    return false;
  const bloom::Head head{bloom::Flavor::kValkey, expansion > 0, 0,
                         static_cast<uint32_t>(expansion)};
  bloom::LayerCheck check(head);
  std::string scratch;
  for (uint64_t i = 0; i < layers; i++) {
    Bytes bits = in.text(&scratch);
    if (bits.size() < sizeof(ValkeyBitsHead)) return false;
    const auto before = load_as<ValkeyBitsHead>(bits.begin());
    bits.remove_prefix(sizeof before);
    if (i == 0) {
      seeding.seed = before.seed;
      blob = blob_without_layers(head, seeding);
    }
    Layer layer{.capacity = in.number(), .bits = 8 * bits.size(), .hashes = before.hashes};
    layer.items = i + 1 == layers ? in.number() : layer.capacity;
    if (before.version != 1 || before.seed != seeding.seed || !check.add(layer, before.bytes))
      return false;
    append_layer(blob, layer, bits);
  }
  return check.is_whole();
}

bool load_bloom(Reader& in, ValueType, const Options&, Loaded& loaded) {
  ModuleReader fields(in);
  const auto load_fields = fields.id() == kRedisBloomId ? load_from_redis : load_from_valkey;
  if (!load_fields(fields, loaded.bytes) || !fields.end()) return false;
  if (loaded.bytes.size() > bloom::kBlobBytesMax) {
    loaded.value = value_of(new bloom::LargeFilter(loaded.keyspace.heap(), loaded.bytes));
  } else {
    loaded.value = {.type = Type::kBloom, .encoding = Encoding::kModule, .bytes = loaded.bytes};
  }
  return true;
}

constexpr uint64_t kBloomIds[] = {kRedisBloomId, kValkeyBloomId};

}  // namespace

void outline_filter(Writer& out, const Collection& value, const AtGap& at_gap) {
  const bloom::Filter filter(static_cast<const bloom::LargeFilter&>(value).blob());
  save_filter(out, filter, [&](ModuleWriter& fields, Bytes head, Bytes bits) {
    fields.begin_text().length(head.size() + bits.size());
    out.raw(head);
    for (size_t at = 0; at < bits.size(); at += kFilterGapBytes) {
      const size_t bytes = std::min(bits.size() - at, kFilterGapBytes);
      at_gap({.write = fill_bits, .block = &bits[at], .bytes = bytes});
    }
  });
}

const Codec kBloomCodec = {
    .type = Type::kBloom,
    .module_ids = kBloomIds,
    .save = save_bloom,
    .digest = digest_bloom,
    .load = load_bloom,
};

}  // namespace cobnut::rdb
