#include <doctest/doctest.h>

#include "types/bloom/chunks.h"

namespace cobnut::bloom {
namespace {

using namespace std::string_literals;

struct GrowingFilter {
  GrowingFilter(Flavor kind, double rate, uint64_t capacity) {
    const Head head{.kind = kind, .expansion = 2};
    Seeding seeding{rate};
    seeding.seed.back() = 1;  // the first key has only zeros, and the second must differ
    blob = blob_without_layers(head, seeding);
    grow(*first_layer(head, capacity, rate));
  }
  Filter filter() const { return Filter(blob); }
  void grow(const Layer& layer) {
    const size_t end = blob.size();
    blob.resize(end + sizeof layer + layer.bytes());
    put_layer(blob.data(), end, layer);
  }
  bool has(Bytes item) const { return filter().has(filter().hashes_of(item)); }
  void add(Bytes item) {
    while (!has(item) && !filter().add(filter().hashes_of(item))) grow(*filter().next_layer());
  }

  std::string blob;
};

TEST_CASE("bloom: the bits of the example in Redis's manual") {
  GrowingFilter made(Flavor::kRedis, 0.1, 10);
  made.add("item1");
  CHECK(bits_from(made.filter(), 0) == "\x01\x08\x00\x80\x00\x04\x20\x00"s);
}

TEST_CASE("bloom: Valkey's hash is that of Rust") {
  const GrowingFilter made(Flavor::kValkey, 0.1, 10);
  CHECK_EQ(made.filter().hashes_of("item1").a, 0x1144f62d27a844b3);
  CHECK_EQ(made.filter().hashes_of("an item of more than two words").a, 0x908ba10b08868538);
}

TEST_CASE("bloom: a filter that has grown has each item, and few others") {
  constexpr int kItems = 20'000;
  for (const Flavor kind : {Flavor::kRedis, Flavor::kValkey}) {
    GrowingFilter made(kind, 0.01, 1000);
    int found = 0, others = 0;
    for (int i = 0; i < kItems; i++) made.add(std::to_string(i));
    for (int i = 0; i < 2 * kItems; i++)
      (i < kItems ? found : others) += made.has(std::to_string(i));
    CHECK_EQ(made.filter().head().layers, 5);
    CHECK_EQ(found, kItems);
    // The rates of Valkey's layers add up to twice the filter's.
    CHECK(others < 1.2 * kItems * (kind == Flavor::kRedis ? 0.01 : 0.02));
  }
}

TEST_CASE("bloom: a header whose numbers do not fit together is refused") {
  GrowingFilter made(Flavor::kRedis, 0.1, 10);
  for (int i = 0; i < 20; i++) made.add(std::to_string(i));
  const std::string header = header_of(made.filter());
  CHECK_EQ(read_header(header)->layers.size(), 2);
  for (size_t size = 0; size < header.size(); size++) CHECK(!read_header(header.substr(0, size)));
  // The highest byte of each number, except the expansion and the bits per item.
  for (const size_t at : {7, 11, 15, 27, 35, 43, 51, 63, 71, 72})
    CHECK(!read_header(std::string(header).replace(at, 1, "\x7f")));
}

}  // namespace
}  // namespace cobnut::bloom
