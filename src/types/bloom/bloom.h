// A scalable Bloom filter (Almeida and others, 2007), stored as one blob. It consists of layers,
// each a plain Bloom filter. When the last layer is full, a new one is appended, with a larger
// capacity and a lower error rate.
//
//   Head   [Seeding, for Flavor::kValkey]   then for each layer: Layer, and its bits
//
// A filter cannot be rehashed, so it keeps the sizes and hash functions of its Flavor, which is
// Redis or Valkey. Bit 0 of a byte is its least significant bit. This layout exists only in memory,
// and is not aligned. Any number of threads may read one filter.
#pragma once

#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::bloom {

enum class Flavor : uint8_t { kRedis, kValkey };

// Limits on the layers of a filter, and on the hash functions of all its layers together. An error
// rate that halves with each layer reaches the smallest double at 600,000 hash functions.
constexpr uint64_t kLayersMax = UINT16_MAX, kHashesMax = 1 << 20;

struct Head {
  Flavor kind = Flavor::kRedis;
  bool scales = true;
  uint16_t layers = 0;
  uint32_t expansion = 0;
};

struct Seeding {
  double error_rate = 0;
  double tightening = 0.5;  // factor between the error rates of one layer and the next
  std::array<char, 32> seed = {};

  double rate_of_layer(int number) const { return error_rate * std::pow(tightening, number); }
  Bytes seed_bytes() const { return {seed.data(), seed.size()}; }
};

struct Layer {
  uint64_t capacity = 0, items = 0;
  uint64_t bits = 0;
  double error_rate = 0, bits_per_item = 0;  // used only by Flavor::kRedis
  uint64_t hashes = 0;

  size_t bytes() const { return bits / 8; }
};

// Returns the first layer of a new filter, or nullopt if the error rate is out of range or the
// layer is too large for any memory.
std::optional<Layer> first_layer(const Head& head, uint64_t capacity, double error_rate);

struct Hashes {
  uint64_t a, b;
};

class Filter {
 public:
  explicit Filter(Bytes blob) : blob_(blob) {}

  Bytes blob() const { return blob_; }
  Head head() const { return load_as<Head>(blob_.begin()); }
  Seeding seeding() const { return load_as<Seeding>(&blob_[sizeof(Head)]); }
  static size_t head_bytes(Flavor kind) {
    return sizeof(Head) + (kind == Flavor::kValkey ? sizeof(Seeding) : 0);
  }

  // Calls visit(const Layer&, Bytes bits) for each layer, the oldest first.
  template <typename Visit>
  void each_layer(Visit visit) const {
    for (size_t at = head_bytes(head().kind); at < blob_.size();) {
      const auto layer = load_as<Layer>(&blob_[at]);
      visit(layer, Bytes(&blob_[at + sizeof layer], layer.bytes()));
      at += sizeof layer + layer.bytes();
    }
  }
  uint64_t sum(uint64_t Layer::*field) const;

  Hashes hashes_of(Bytes item) const;
  bool has(Hashes item) const;
  // Adds the item to the last layer. Returns false if that layer is full.
  // REQUIRES: the caller may write to the blob, and the filter does not have the item.
  bool add(Hashes item) const;
  // Visits each byte of the last layer's bits that add() would change.
  void each_byte_to_change(Hashes item, const std::function<void(Bytes byte)>& visit) const;
  // Returns the layer to append next, or nullopt if the filter has reached a limit.
  std::optional<Layer> next_layer() const;

 private:
  Bytes last_bits() const;

  Bytes blob_;
};

// Returns the start of a filter's blob. The caller appends the layers with put_layer().
std::string blob_without_layers(Head head, const Seeding& seeding = {});
// Writes a layer's header at offset `end`, and returns the offset after the layer's bits. It does
// not initialize those bits.
size_t put_layer(char* blob, size_t end, const Layer& layer);

// Validates the layers of a filter that comes from an untrusted source.
class LayerCheck {
 public:
  explicit LayerCheck(const Head& head) : head_(head) {}
  bool add(const Layer& layer, uint64_t bytes);
  bool is_whole() const { return layers_ > 0 && (head_.expansion > 0 || !head_.scales); }
  uint64_t items() const { return items_; }

 private:
  const Head head_;
  uint64_t layers_ = 0, hashes_ = 0, items_ = 0;
};

// Returns the options field that Redis writes to RDB files and in BF.SCANDUMP.
uint32_t redis_options(const Head& head);
// Decodes Redis's options field. Returns nullopt for the options of an older Redis version, or if
// the expansion exceeds 32 bits.
std::optional<Head> redis_head(uint64_t options, uint64_t expansion);

}  // namespace cobnut::bloom
