#include <doctest/doctest.h>

#include <string>
#include <thread>
#include <vector>

#include "keyspace/testing/test_blocks.h"
#include "memory/large.h"
#include "types/list/list.h"

namespace cobnut {
namespace {

using compression::block_decompressions;
using listpack::Element;

struct Backlog {
  static constexpr size_t kJobs = 20'000;
  CollectionHeap heap{large_allocator(AllocatorKind::kPooled)};
  List& list = *new List(heap, List::limit_of(-2));

  // The list is being loaded, so what earlier tests have taught this thread does not matter.
  explicit Backlog(size_t plain_depth) {
    list.set_plain_depth(plain_depth);
    list.set_loading(true);
    push(test_job, kJobs);
    list.set_loading(false);
  }
  ~Backlog() { heap.discard(&list); }

  void push(std::string (*make)(size_t), size_t count) {
    for (size_t i = 0; i < count; i++) list.push(ListEnd::kBack, Element(Bytes(make(i))));
  }
  bool has_job_at(size_t index) const {
    const List::Location location = list.find(index);
    compression::BlockLease lease;
    return location.node->read(lease).get(location.at).bytes == test_job(index);
  }
  size_t plain_nodes() const { return list.nodes() - list.compressed_blocks(); }
};

}  // namespace

TEST_CASE("compressed lists: as many nodes as the depth says stay plain at each end") {
  for (const size_t depth : {1, 2, 7}) {
    Backlog backlog(depth);
    CHECK(backlog.plain_nodes() == 2 * depth);
    CHECK(backlog.list.bytes() < backlog.list.plain_bytes() / 4);
    backlog.list.pop(ListEnd::kFront, 5000);
    backlog.list.pop(ListEnd::kBack, 1000);
    CHECK(backlog.plain_nodes() == 2 * depth);
  }
  CHECK(Backlog(1000).list.compressed_blocks() == 0);
}

TEST_CASE("compressed lists: readers of single elements decompress each node about once") {
  constexpr size_t kReaders = 4, kShare = Backlog::kJobs / kReaders;
  const Backlog backlog(1);
  const uint64_t before = block_decompressions();
  std::vector<size_t> found(kReaders);
  std::vector<std::thread> readers;
  for (size_t reader = 0; reader < kReaders; reader++) {
    readers.emplace_back([&, reader] {
      for (size_t i = 0; i < kShare; i++) found[reader] += backlog.has_job_at(reader * kShare + i);
    });
  }
  for (std::thread& reader : readers) reader.join();
  CHECK(found == std::vector<size_t>(kReaders, kShare));
  CHECK(block_decompressions() - before <= backlog.list.nodes() + kReaders);
}

TEST_CASE("compressed lists: the cache keeps its limit, and frees what is not read") {
  constexpr size_t kLimit = compression::kBlockCacheBytesMin;
  const Backlog backlog(1);
  const auto bytes_after_pause = [] {
    compression::free_idle_block_copies();
    compression::free_idle_block_copies();
    return compression::bytes_of_block_cache();
  };
  CHECK(bytes_after_pause() == 0);
  compression::set_block_cache_limit(kLimit);
  for (size_t i = 0; i < Backlog::kJobs; i += 10) REQUIRE(backlog.has_job_at(i));
  compression::set_block_cache_limit(compression::kBlockCacheBytesMax);
  CHECK(compression::bytes_of_block_cache() > kLimit / 2);
  CHECK(compression::bytes_of_block_cache() < kLimit + 16 * 8192);
  CHECK(bytes_after_pause() == 0);
}

TEST_CASE("compressed lists: a stack at the border of two nodes does not decompress again") {
  Backlog backlog(1);
  backlog.list.pop(ListEnd::kBack, backlog.list.last()->elements());
  const uint64_t before = block_decompressions();
  for (int i = 0; i < 100; i++) {
    backlog.push(test_job, 2);
    backlog.list.pop(ListEnd::kBack, 2);
  }
  CHECK(block_decompressions() == before);
}

TEST_CASE("compressed lists: removals do not grow the list, also after compression is off") {
  for (const size_t depth_afterwards : {1, 0}) {
    Backlog backlog(1);
    backlog.list.set_plain_depth(depth_afterwards);
    const size_t bytes = backlog.list.bytes();
    for (size_t i = 100; i < 3000; i += 30)
      REQUIRE(backlog.list.erase_equal(Element(Bytes(test_job(i))), ListEnd::kFront, 1) == 1);
    for (int i = 0; i < 50; i++) backlog.list.pop(ListEnd::kBack, 30);
    CHECK(backlog.plain_nodes() == 2);  // Z9
    CHECK(backlog.list.bytes() <= bytes);
  }
}

TEST_CASE("compressed lists: it backs off from random bytes, and notices when they end") {
  Backlog backlog(1);
  backlog.push(test_noise, Backlog::kJobs);
  const size_t plain_before = backlog.plain_nodes();
  backlog.push(test_job, Backlog::kJobs);
  CHECK(backlog.plain_nodes() > plain_before + 10);
  CHECK(backlog.plain_nodes() <= plain_before + 256);
}

}  // namespace cobnut
