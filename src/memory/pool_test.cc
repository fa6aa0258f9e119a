#include "memory/pool.h"

#include <doctest/doctest.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <random>
#include <unordered_map>
#include <vector>

#include "base/poison.h"
#include "memory/pages.h"
#include "memory/process_memory.h"

namespace cobnut {
namespace {

// What the pool must hold: handle -> size of the block and the byte that fills the block.
struct Model {
  struct Block {
    size_t bytes;
    char fill;
  };
  std::unordered_map<Handle, Block> blocks;
  std::vector<Handle> handles;
  size_t used = 0;
};

void allocate(Pool& pool, Model& model, size_t asked, char fill) {
  const Handle handle = pool.allocate(asked);
  REQUIRE(handle != kNoHandle);
  REQUIRE(reinterpret_cast<uintptr_t>(pool.at(handle)) % kGranule == 0);
  const size_t bytes = pool.block_bytes_of(handle);
  REQUIRE(
      (bytes == kSizeClass[size_class_of(asked)].bytes() || bytes == Pool::block_bytes_max(asked)));
  REQUIRE(model.blocks.try_emplace(handle, Model::Block{bytes, fill}).second);
  memset(pool.at(handle), fill, bytes);
  model.handles.push_back(handle);
  model.used += bytes;
  REQUIRE(pool.used_bytes() == model.used);
}

void release(Pool& pool, Model& model, size_t index) {
  const Handle handle = model.handles[index];
  const Model::Block block = model.blocks.at(handle);
  const char* content = pool.at(handle);
  const size_t bytes = block.bytes;
  REQUIRE(std::all_of(content, content + bytes, [&](char c) { return c == block.fill; }));
  pool.release(handle);
  model.blocks.erase(handle);
  model.handles[index] = model.handles.back();
  model.handles.pop_back();
  model.used -= bytes;
  REQUIRE(pool.used_bytes() == model.used);
}

// Each span counts exactly the blocks that the model has in it.
void check_spans(const Pool& pool, const Model& model) {
  std::vector<size_t> bytes(pool.span_limit());
  for (const auto& [handle, block] : model.blocks) bytes.at(Pool::span_of(handle)) += block.bytes;
  size_t held = 0;
  for (uint32_t span = 0; span < pool.span_limit(); span++) {
    REQUIRE(bytes[span] == pool.span_used_bytes(span));
    if (bytes[span] != 0) held += pool.span_bytes(span);
  }
  CHECK(model.used == pool.used_bytes());
  CHECK(held == pool.committed_bytes());  // no empty span is held
}

size_t random_size(std::mt19937& random) {
  switch (random() % 8) {
    case 0:
      return random() % (kPoolBlockMax + 1);
    case 1:
      return random() % 1024;
    case 2:
      return 1025;  // it becomes common, and rare again
    default:
      return random() % 256;
  }
}

}  // namespace

TEST_CASE("random sizes against a model, growing and shrinking") {
  for (const unsigned shards : {1, 128, 1024}) {
    PagePool pages;
    pages.set_shards(shards);
    {
      Pool pool(pages);
      Model model;
      std::mt19937 random(shards);
      for (int i = 0; i < 120'000; i++) {
        const bool grows = i / 20'000 % 2 == 0;
        if (model.handles.empty() || random() % 100 < (grows ? 70u : 32u)) {
          allocate(pool, model, random_size(random), static_cast<char>(random()));
        } else {
          release(pool, model, random() % model.handles.size());
        }
        if (i % 20'000 == 19'999) check_spans(pool, model);
      }
      REQUIRE(pages.mapped_bytes() - pages.free_bytes() - pages.dirty_sheet_bytes() ==
              pool.committed_bytes());
      while (!model.handles.empty()) release(pool, model, random() % model.handles.size());
      CHECK(pool.used_bytes() == 0);
      CHECK(pool.committed_bytes() == 0);
    }
    CHECK(pages.free_bytes() == pages.mapped_bytes());
  }
}

TEST_CASE("a size gets its fine class only while it is common") {
  PagePool pages;
  Pool pool(pages);
  for (int round = 0; round < 2; round++) {
    std::vector<Handle> handles(1000);
    for (Handle& handle : handles) handle = pool.allocate(1025);
    for (Handle& handle : handles) handle = pool.move(handle);
    CHECK(pool.block_bytes_of(handles.front()) == 1152);
    CHECK(pool.block_bytes_of(handles.back()) == 1040);
    handles.push_back(pool.allocate(1060));
    CHECK(pool.block_bytes_of(handles.back()) == 1152);
    for (const Handle handle : handles) pool.release(handle);
  }
}

TEST_CASE("a pool that ends gives back what it still holds") {
  PagePool pages;
  SUBCASE("only runs") {}
  SUBCASE("with sheets") { pages.set_shards(128); }
  {
    Pool pool(pages);
    Model model;
    std::mt19937 random(7);
    for (int i = 0; i < 10'000; i++) allocate(pool, model, random_size(random), 'x');
  }
  CHECK(pages.free_bytes() == pages.mapped_bytes());
}

TEST_CASE("the block released last is used next, of the same class only") {
  PagePool pages;
  Pool pool(pages);
  const Handle keep = pool.allocate(96);
  const Handle first = pool.allocate(96);
  const Handle second = pool.allocate(96);
  pool.release(first);
  pool.release(second);
  const Handle other = pool.allocate(112);
  CHECK(other != first);
  CHECK(other != second);
  CHECK(pool.allocate(90) == second);
  CHECK(pool.allocate(81) == first);
  CHECK(pool.block_bytes_of(keep) == 96);
}

TEST_CASE("frames of empty runs serve other classes") {
  PagePool pages;
  Pool pool(pages);
  std::vector<Handle> handles;
  const Handle pin = pool.allocate(16);  // keeps the first span
  while (pool.committed_bytes() == kSpanBytes) handles.push_back(pool.allocate(64));
  for (Handle handle : handles) pool.release(handle);
  CHECK(pool.committed_bytes() == kSpanBytes);
  for (size_t bytes :
       {48, 320, 640, 1536}) {  // runs of 1, 2, 4 and 8 frames: 15 in all, the last ones
    CHECK(Pool::span_of(pool.allocate(bytes)) == Pool::span_of(pin));
  }
  CHECK(pool.committed_bytes() == kSpanBytes);
  CHECK(Pool::span_of(pool.allocate(2048)) != Pool::span_of(pin));
}

TEST_CASE("blocks are carved by address: memory that was never needed is not touched") {
  PagePool pages;
  Pool pool(pages);
  const Handle first = pool.allocate(32);
  for (Handle i = 1; i < 128; i++) CHECK(pool.allocate(32) == first + 2 * i);
}

TEST_CASE("committed and metadata stay within 4 % of what is used") {
  PagePool pages;
  for (size_t bytes = 16; bytes <= kPoolBlockMax; bytes += 16) {
    Pool pool(pages);
    while (pool.used_bytes() < 4 * 1024 * 1024) REQUIRE(pool.allocate(bytes) != kNoHandle);
    const double used = static_cast<double>(pool.used_bytes());
    REQUIRE(pool.metadata_bytes() < used * 0.01);
    REQUIRE(pool.committed_bytes() < (used + kSpanBytes) * 1.037);
  }
}

TEST_CASE("retired spans take no blocks, and go with their last one") {
  PagePool pages;
  SUBCASE("only runs") {}
  SUBCASE("with sheets") { pages.set_shards(128); }
  Pool pool(pages);
  Model model;
  std::mt19937 random(3);
  for (int i = 0; i < 20'000; i++) allocate(pool, model, random_size(random), 'x');
  while (model.handles.size() > 5'000) release(pool, model, random() % model.handles.size());
  const uint32_t spans = pool.span_limit();
  for (uint32_t span = 0; span < spans; span += 2) {
    if (pool.span_used_bytes(span) > 0) pool.retire(span);
  }
  for (int i = 0; i < 5'000; i++) {
    allocate(pool, model, random_size(random), 'y');
    REQUIRE(!pool.is_retired(model.handles.back()));
    if (i % 3 == 0) release(pool, model, random() % model.handles.size());
  }
  check_spans(pool, model);
  for (size_t i = 0; i < model.handles.size(); i++) {
    const Handle from = model.handles[i];
    if (!pool.is_retired(from) || i % 16 == 0) continue;
    const Handle to = pool.move(from);
    REQUIRE(to != kNoHandle);
    model.blocks[to] = model.blocks.at(from);
    model.blocks.erase(from);
    model.handles[i] = to;
  }
  REQUIRE(pool.used_bytes() == model.used);
  for (uint32_t span = 0; span < pool.span_limit(); span++) pool.reopen(span);
  for (const Handle handle : model.handles) REQUIRE(!pool.is_retired(handle));
  for (int i = 0; i < 5'000; i++) allocate(pool, model, random_size(random), 'z');
  check_spans(pool, model);
  Pool::ClassUsage classes[kSizeClasses];
  pool.add_usage(classes);
  size_t blocks = 0;
  for (const Pool::ClassUsage& usage : classes) blocks += usage.blocks;
  CHECK(blocks == model.handles.size());
  while (!model.handles.empty()) release(pool, model, model.handles.size() - 1);
  CHECK(pool.committed_bytes() == 0);
}

TEST_CASE("among many shards, a pool with few blocks of many sizes wastes little") {
  PagePool pages;
  pages.set_shards(1024);
  Pool pool(pages);
  pool.allocate(100);
  CHECK(pool.committed_bytes() == kFrameBytes);
  for (size_t bytes = 2000; bytes > 20; bytes -= bytes / 50 + 1) pool.allocate(bytes);
  CHECK(pool.committed_bytes() < pool.used_bytes() + (16 << 10));
}

TEST_CASE("a size earns runs, and goes back to sheets when the pool has shrunk") {
  PagePool pages;
  pages.set_shards(1024);
  Pool pool(pages);
  std::vector<Handle> handles(20'000), kept;
  for (Handle& handle : handles) handle = pool.allocate(256);
  CHECK(pool.span_bytes(Pool::span_of(handles.back())) == kSpanBytes);
  for (uint32_t span = 0; span < pool.span_limit(); span++) REQUIRE(!pool.is_oversized(span));
  for (size_t i = 0; i < handles.size(); i++)
    i % 200 == 0 ? kept.push_back(handles[i]) : pool.release(handles[i]);
  for (int round = 0; round < 2; round++) {
    for (uint32_t span = 0; span < pool.span_limit(); span++) {
      if (pool.span_used_bytes(span) > 0 && pool.is_oversized(span)) pool.retire(span);
    }
    for (Handle& handle : kept) handle = pool.is_retired(handle) ? pool.move(handle) : handle;
  }
  pool.shrink_tables();
  for (const Handle handle : kept) CHECK(pool.span_bytes(Pool::span_of(handle)) <= 8 << 10);
  CHECK(pool.metadata_bytes() < 2048);
}

TEST_CASE("blocks of malloc under handles, against a model") {
  PagePool pages;
  Pool pool(pages, Pool::Source::kHeap);
  std::unordered_map<Handle, char> fills;
  std::vector<Handle> handles;
  std::mt19937 random(4);
  for (int i = 0; i < 100'000; i++) {
    if (handles.empty() || random() % 100 < (i / 20'000 % 2 == 0 ? 70u : 32u)) {
      const size_t bytes = random_size(random);
      const Handle handle = pool.allocate(bytes);
      REQUIRE(handle != kNoHandle);
      REQUIRE(pool.block_bytes_of(handle) >= bytes);
      REQUIRE(fills.try_emplace(handle, static_cast<char>(i)).second);
      memset(pool.at(handle), i, pool.block_bytes_of(handle));
      handles.push_back(handle);
    } else {
      std::swap(handles[random() % handles.size()], handles.back());
      REQUIRE(*pool.at(handles.back()) == fills.at(handles.back()));
      pool.release(handles.back());
      fills.erase(handles.back());
      handles.pop_back();
    }
  }
  for (const Handle handle : handles) pool.release(handle);
  CHECK(pool.used_bytes() == 0);
  CHECK(pages.mapped_bytes() == 0);
}

#if !defined(COBNUT_NO_JEMALLOC)  // sanitizers need address space for themselves
TEST_CASE("no memory is kNoHandle, and nothing is lost by it") {
  PagePool pages;
  Pool pool(pages);
  std::vector<Handle> handles;
  handles.reserve(1'000'000);
  size_t pages_mapped = 0;
  FILE* file = fopen("/proc/self/statm", "r");
  REQUIRE(file != nullptr);
  REQUIRE(fscanf(file, "%zu", &pages_mapped) == 1);
  fclose(file);
  rlimit before;
  getrlimit(RLIMIT_AS, &before);
  rlimit limit = before;
  limit.rlim_cur = pages_mapped * system_page_bytes() + 64 * 1024 * 1024;
  REQUIRE(setrlimit(RLIMIT_AS, &limit) == 0);
  Handle handle = pool.allocate(256);
  while (handle != kNoHandle && handles.size() < handles.capacity()) {
    handles.push_back(handle);
    handle = pool.allocate(256);
  }
  const bool room_of_other_classes = pool.allocate(4096) != kNoHandle;
  setrlimit(RLIMIT_AS, &before);

  CHECK(handle == kNoHandle);
  CHECK(!room_of_other_classes);
  CHECK(pool.used_bytes() == handles.size() * 256);
  CHECK(pool.committed_bytes() >= 32 * 1024 * 1024);
  pool.release(handles.back());
  CHECK(pool.allocate(256) == handles.back());
  CHECK(pool.allocate(256) != kNoHandle);
  for (Handle each : handles) pool.release(each);
  CHECK(pool.used_bytes() == 256);
}
#endif

#if defined(__SANITIZE_ADDRESS__)
TEST_CASE("free blocks are poisoned") {
  PagePool pages;
  SUBCASE("only runs") {}
  SUBCASE("with sheets") { pages.set_shards(128); }
  Pool pool(pages);
  const Handle handle = pool.allocate(64);
  char* block = pool.at(handle);
  CHECK(__asan_region_is_poisoned(block, 64) == nullptr);
  CHECK(__asan_address_is_poisoned(block + 64));
  pool.allocate(64);
  pool.release(handle);
  CHECK(__asan_address_is_poisoned(block));
  CHECK(__asan_address_is_poisoned(block + 63));
}
#endif

}  // namespace cobnut
