// A scalable Bloom filter (Almeida and others, 2007), as one blob. When its last layer is full,
// another follows, with a larger capacity and a lower error rate.
//
//   Head   [Seeding, for Flavor::kValkey]   then for each layer: Layer, and its bits
//
// Bits cannot be hashed anew, so a filter keeps the sizes and hash functions of the server whose
// kind it has. Bit 0 of a byte is its lowest. The blob exists only in memory, and is not aligned.
// Any number of threads may read one filter.
#pragma once

#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::bloom {

enum class Flavor : uint8_t { kRedis, kValkey };

// Of all layers together. Rates that halve reach the smallest double with 600,000 hashes.
constexpr uint64_t kLayersMax = UINT16_MAX, kHashesMax = 1 << 20;

struct Head {
  Flavor kind = Flavor::kRedis;
  bool scales = true;
  uint16_t layers = 0;
  uint32_t expansion = 0;
};

struct Seeding {
  double error_rate = 0;
  double tightening = 0.5;  // each layer has the rate of the one before, times this
  std::array<char, 32> seed = {};

  double rate_of_layer(int number) const { return error_rate * std::pow(tightening, number); }
  Bytes seed_bytes() const { return {seed.data(), seed.size()}; }
};

struct Layer {
  uint64_t capacity = 0, items = 0;
  uint64_t bits = 0;
  double error_rate = 0, bits_per_item = 0;  // only Flavor::kRedis needs these two
  uint64_t hashes = 0;

  size_t bytes() const { return bits / 8; }
};

// Nothing: the numbers are beyond any memory.
std::optional<Layer> first_layer(const Head& head, uint64_t capacity, double error_rate);

struct Hashes {
  uint64_t a, b;
};

class Filter {
 public:
  explicit Filter(Bytes blob) : blob_(blob) {}

  Head head() const { return load_as<Head>(blob_.begin()); }
  Seeding seeding() const { return load_as<Seeding>(&blob_[sizeof(Head)]); }
  static size_t head_bytes(Flavor kind) {
    return sizeof(Head) + (kind == Flavor::kValkey ? sizeof(Seeding) : 0);
  }

  // Calls visit(const Layer&, Bytes bits) for each, the oldest first.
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
  // False: the last layer is full. REQUIRES: the caller may write to the blob, which lacks the
  // item.
  bool add(Hashes item) const;
  std::optional<Layer> next_layer() const;  // nothing: the filter is at a limit

 private:
  Bytes last_bits() const;

  Bytes blob_;
};

// A blob begins with this, and gets its layers by put_layer(). That writes one at `end`, whose bits
// stay as they are, and returns the new end.
std::string blob_without_layers(Head head, const Seeding& seeding = {});
size_t put_layer(char* blob, size_t end, const Layer& layer);

// Checks the layers of a filter that comes from outside.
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

// Redis's word of options, in files and in BF.SCANDUMP. Nothing: one of an older version.
uint32_t redis_options(const Head& head);
std::optional<Head> redis_head(uint64_t options, uint64_t expansion);

}  // namespace cobnut::bloom
