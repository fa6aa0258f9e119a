#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "keyspace/testing/test_blocks.h"
#include "types/stream/stream.h"
#include "types/stream/stream_listpack.h"

namespace cobnut {
namespace {

using compression::block_decompressions;

// Its entry with the id n-0 has the job number n.
struct Events {
  static constexpr uint64_t kEntries = 10'000;
  CollectionHeap heap{large_allocator(AllocatorKind::kPooled)};
  StreamValue& stream = *new StreamValue(heap);

  explicit Events(size_t plain_depth) {
    stream.set_plain_depth(plain_depth);
    stream.set_loading(true);
    for (uint64_t number = 1; number <= kEntries; number++) append(number, test_job(number));
  }
  ~Events() { heap.discard(&stream); }

  void append(uint64_t number, Bytes value) {
    const Bytes pairs[] = {"job", value};
    REQUIRE(stream.append({number, 0}, pairs, {}));
  }
  std::string job_after(uint64_t number) const {
    StreamValue::Reader reader(stream, {number, 1}, kStreamIdMax);
    StreamEntry entry;
    REQUIRE(reader.next(&entry));
    std::string job;
    entry.for_each([&](Bytes, const listpack::Value& value) { job = value.bytes; });
    return job;
  }
  std::vector<std::string> listpacks() const {
    std::vector<std::string> packs;
    for (auto block = stream.block_index().first(); block; block.next())
      packs.push_back(listpack_of(*block));
    return packs;
  }
};

}  // namespace

TEST_CASE("compressed streams: consumers at several positions decompress each block about once") {
  constexpr uint64_t kConsumers = 50, kShare = Events::kEntries / kConsumers;
  const Events events(1);
  CHECK(events.stream.compressed_blocks() == events.stream.blocks() - 2);
  CHECK(events.stream.bytes() < events.stream.plain_bytes() / 4);
  const uint64_t before = block_decompressions();
  for (uint64_t step = 0; step < kShare; step++) {
    for (uint64_t at = step; at < Events::kEntries; at += kShare)
      REQUIRE(events.job_after(at) == test_job(at + 1));
  }
  CHECK(block_decompressions() - before <= events.stream.blocks());
}

TEST_CASE("compressed streams: deletions in inner blocks take no memory, and save as plain ones") {
  Events compressed(1), plain(0);
  const size_t bytes = compressed.stream.bytes();
  for (uint64_t number = 3; number < Events::kEntries; number += 7) {
    for (const Events* each : {&compressed, &plain}) REQUIRE(each->stream.remove({number, 0}));
  }
  CHECK(compressed.stream.bytes() == bytes);           // Z9
  CHECK(compressed.listpacks() == plain.listpacks());  // Z10
  compressed.stream.set_plain_depth(0);
  CHECK_FALSE(compressed.stream.repack_some(false));
  while (compressed.stream.needs_repacking()) REQUIRE(compressed.stream.repack_some(true));
  CHECK(compressed.stream.compressed_blocks() == 0);
  CHECK(compressed.listpacks() == plain.listpacks());
}

TEST_CASE("compressed streams: a trim does not decompress the blocks that it drops") {
  for (const StreamTrim::By by : {StreamTrim::By::kLength, StreamTrim::By::kId}) {
    const Events events(1);
    const uint64_t before = block_decompressions();
    CHECK(events.stream.trim({.by = by, .length = 1000, .id = {9001, 0}}) == 9000);
    CHECK(block_decompressions() - before <= 2);
    CHECK(events.job_after(0) == test_job(9001));
  }
}

TEST_CASE("compressed streams: a compressed block can become the last one, and get entries") {
  Events events(1);
  uint64_t last = Events::kEntries;
  while (!events.stream.block_index().last()->is_compressed()) events.stream.remove({last--, 0});
  REQUIRE(events.stream.remove({last, 0}));
  SUBCASE("after its last id") {
    const size_t blocks = events.stream.blocks();
    events.append(Events::kEntries + 1, "x");
    CHECK(events.stream.blocks() == blocks);
  }
  SUBCASE("in place of a deleted id") {
    events.stream.set_last_id({last - 1, 0});
    events.append(last, "x");
  }
  CHECK(events.job_after(last - 2) == test_job(last - 1));
  CHECK(events.job_after(last - 1) == "x");
}

}  // namespace cobnut
