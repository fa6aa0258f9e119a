#include "types/bloom/bloom.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "base/stable_hash.h"

namespace cobnut::bloom {
namespace {

// Limit on a layer's bytes or items, so that sums fit 64 bits.
constexpr uint64_t kCountMax = uint64_t{1} << 46;
constexpr double kRedisTightening = 0.5;
constexpr uint32_t kScalingOptions = 5, kFixedOptions = 13;

// Redis and Valkey each round in their own way, and Redis has its own digits of ln 2.
std::optional<Layer> layer_for(Flavor kind, double capacity, double error_rate) {
  using std::numbers::ln2;
  if (!(error_rate > 0 && error_rate < 1) || capacity > kCountMax) return std::nullopt;
  Layer layer{.capacity = static_cast<uint64_t>(capacity)};
  if (kind == Flavor::kRedis) {
    layer.error_rate = error_rate;
    layer.bits_per_item = -std::log(error_rate) / 0.480453013918201;
    layer.bits =
        (static_cast<uint64_t>(std::max(capacity * layer.bits_per_item, 1.0)) + 63) / 64 * 64;
    layer.hashes = static_cast<uint64_t>(std::ceil(0.693147180559945 * layer.bits_per_item));
  } else {
    const double bits = 8 * std::ceil(capacity * std::log(error_rate) / (-8 * (ln2 * ln2)));
    layer.bits = static_cast<uint64_t>(bits);
    layer.hashes = static_cast<uint64_t>(std::max(std::round(bits / capacity * ln2), 1.0));
  }
  return layer;
}

// Calls `visit` with the byte and the mask of each bit of an item, until that returns false.
template <typename Visit>
bool each_bit(Flavor kind, const Layer& layer, Hashes item, Visit visit) {
  constexpr uint64_t kLargestPrime = 0 - uint64_t{59};
  for (uint64_t i = 0; i < layer.hashes; i++) {
    uint64_t value = item.a + i * item.b;
    if (kind == Flavor::kValkey && i > 0) value = i == 1 ? item.b : value % kLargestPrime;
    const uint64_t bit = value % layer.bits;
    if (!visit(bit / 8, 1 << bit % 8)) return false;
  }
  return true;
}

}  // namespace

std::optional<Layer> first_layer(const Head& head, uint64_t capacity, double error_rate) {
  const bool tightens = head.kind == Flavor::kRedis && head.scales;
  return layer_for(head.kind, static_cast<double>(capacity),
                   error_rate * (tightens ? kRedisTightening : 1));
}

uint64_t Filter::sum(uint64_t Layer::*field) const {
  uint64_t total = 0;
  each_layer([&](const Layer& layer, Bytes) { total += layer.*field; });
  return total;
}

Hashes Filter::hashes_of(Bytes item) const {
  if (head().kind == Flavor::kRedis) {
    const uint64_t a = murmur64(item, 0xc6a4a7935bd1e995);
    return {a, murmur64(item, a)};
  }
  const Seeding keys = seeding();
  return {sip13_of_slice(item, keys.seed_bytes().substr(0, 16)),
          sip13_of_slice(item, keys.seed_bytes().substr(16))};
}

bool Filter::has(Hashes item) const {
  bool is_found = false;
  each_layer([&](const Layer& layer, Bytes bits) {
    const auto is_set = [&](size_t byte, int mask) { return (bits[byte] & mask) != 0; };
    is_found = is_found || each_bit(head().kind, layer, item, is_set);
  });
  return is_found;
}

Bytes Filter::last_bits() const {
  Bytes last;
  each_layer([&](const Layer&, Bytes bits) { last = bits; });
  return last;
}

bool Filter::add(Hashes item) const {
  char* const bits = const_cast<char*>(last_bits().begin());
  auto layer = load_as<Layer>(bits - sizeof(Layer));
  if (layer.items++ >= layer.capacity) return false;
  memcpy(bits - sizeof layer, &layer, sizeof layer);
  return each_bit(head().kind, layer, item, [&](size_t byte, int mask) {
    bits[byte] = static_cast<char>(bits[byte] | mask);
    return true;
  });
}

void Filter::each_byte_to_change(Hashes item, const std::function<void(Bytes)>& visit) const {
  const Bytes bits = last_bits();
  const auto layer = load_as<Layer>(bits.begin() - sizeof(Layer));
  each_bit(head().kind, layer, item, [&](size_t byte, int mask) {
    if ((bits[byte] & mask) == 0) visit(bits.substr(byte, 1));
    return true;
  });
}

std::optional<Layer> Filter::next_layer() const {
  const Head its = head();
  const auto last = load_as<Layer>(last_bits().begin() - sizeof(Layer));
  const double error_rate = its.kind == Flavor::kRedis ? last.error_rate * kRedisTightening
                                                       : seeding().rate_of_layer(its.layers);
  const auto next =
      layer_for(its.kind, static_cast<double>(last.capacity) * its.expansion, error_rate);
  const bool fits =
      next && its.layers < kLayersMax && sum(&Layer::hashes) + next->hashes <= kHashesMax;
  return fits ? next : std::nullopt;
}

std::string blob_without_layers(Head head, const Seeding& seeding) {
  head.layers = 0;
  std::string blob(reinterpret_cast<const char*>(&head), sizeof head);
  if (head.kind == Flavor::kValkey)
    blob.append(reinterpret_cast<const char*>(&seeding), sizeof seeding);
  return blob;
}

size_t put_layer(char* blob, size_t end, const Layer& layer) {
  auto head = load_as<Head>(blob);
  head.layers++;
  memcpy(blob, &head, sizeof head);
  memcpy(blob + end, &layer, sizeof layer);
  return end + sizeof layer + layer.bytes();
}

bool LayerCheck::add(const Layer& layer, uint64_t bytes) {
  const auto is_within = [](uint64_t count, uint64_t most) { return count > 0 && count <= most; };
  const bool has_rate =
      head_.kind == Flavor::kValkey || (layer.error_rate > 0 && layer.error_rate < 1);
  if (!has_rate || !is_within(bytes, kCountMax) || layer.bits != 8 * bytes ||
      !is_within(layer.capacity, kCountMax) || layer.items > layer.capacity ||
      !is_within(layer.hashes, kHashesMax - hashes_))
    return false;
  hashes_ += layer.hashes;
  items_ += layer.items;
  return ++layers_ <= kLayersMax;
}

uint32_t redis_options(const Head& head) { return head.scales ? kScalingOptions : kFixedOptions; }

std::optional<Head> redis_head(uint64_t options, uint64_t expansion) {
  if ((options != kScalingOptions && options != kFixedOptions) || expansion > UINT32_MAX)
    return std::nullopt;
  return Head{.scales = options == kScalingOptions, .expansion = static_cast<uint32_t>(expansion)};
}

}  // namespace cobnut::bloom
