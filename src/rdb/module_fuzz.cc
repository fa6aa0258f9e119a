// Values of module types whose fields are well formed, and hold odd numbers. A filter that is
// accepted can be used, and a header of BF.LOADCHUNK meets the same checks.
#include <cmath>

#include "memory/large.h"
#include "memory/pages.h"
#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "types/bloom/chunks.h"

using namespace cobnut;
using namespace cobnut::rdb;

namespace {

// Each field has its right value, unless the next byte of the input says otherwise.
struct Forger {
  uint8_t next() { return at < input.size() ? static_cast<uint8_t>(input[at++]) : 1; }
  uint64_t number(uint64_t right) {
    if (next() % 8 != 0) return right;
    const uint64_t power = uint64_t{1} << next() % 64;
    return power - next() % 3;
  }
  double real() {
    constexpr double kOdd[] = {0, 1, -1, 5e-324, 0.9999999999999999, HUGE_VAL, NAN};
    return next() % 8 != 0 ? 0.1 : kOdd[next() % std::size(kOdd)];
  }

  Bytes input;
  size_t at = 0;
};

void forge(ModuleWriter out, uint64_t id, Forger in) {
  const auto numbers = [&](std::initializer_list<uint64_t> right) {
    for (const uint64_t each : right) out.number(in.number(each));
  };
  if (id == kRedisBloomId) {
    numbers({3, 1, 5, 2, 10}), out.real(in.real()), numbers({4}), out.real(in.real());
    numbers({64, 0}), out.text("the bits"), numbers({3});
  } else if (id == kValkeyBloomId) {
    Writer bits;
    bits.fixed(uint8_t{1}), bits.fixed(in.number(8)),
        bits.fixed(static_cast<uint32_t>(in.number(4)));
    numbers({1, 2}), out.real(in.real()), out.real(in.real()), numbers({1});
    out.text(bits.written() + std::string(32, 's') + "the bits"), numbers({10, 3});
  } else {
    out.text(in.input);
  }
  out.end();
}

void use_filter(const bloom::Filter& filter, Bytes input) {
  const bloom::Hashes item = filter.hashes_of(input);
  if (!filter.has(item) && filter.add(item)) ASSERT(filter.has(item));
  const std::optional<bloom::Layer> next =
      filter.head().scales ? filter.next_layer() : std::nullopt;
  if (next) ASSERT(next->bits > 0 && next->hashes > 0 && next->capacity > 0);
  if (filter.head().kind != bloom::Flavor::kRedis) return;
  std::string header = header_of(filter);
  ASSERT(bloom::read_header(header));
  if (input.size() > 1) header[static_cast<uint8_t>(input[0]) % header.size()] = input[1];
  if (const auto outline = bloom::read_header(header)) ASSERT(outline->layers[0].bits == 64);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static PagePool pages;
  static Keyspace keyspace(0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 0);
  static const Options options;
  const Bytes input(reinterpret_cast<const char*>(data), size);
  for (const uint64_t id : {kRedisBloomId, kValkeyBloomId, kJsonTextId, kJsonCborId}) {
    Writer body;
    forge({body, id}, id, {input});
    Loaded loaded(keyspace);
    if (load(body.written(), options, loaded) && loaded.value.type == Type::kBloom)
      use_filter(bloom::Filter(loaded.bytes), input);
  }
  return 0;
}
