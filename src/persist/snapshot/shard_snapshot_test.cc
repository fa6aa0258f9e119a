#include "persist/snapshot/shard_snapshot.h"

#include <doctest/doctest.h>

#include <map>
#include <random>

#include "keyspace/defrag/defrag.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "rdb/codec.h"
#include "rdb/testing/test_file.h"

namespace cobnut {
namespace {

constexpr int kDatabases = 3;

struct KeyspaceInTest {
  PagePool pages;
  Keyspace keyspace{0, kSlots, kDatabases, pages, large_allocator(AllocatorKind::kPooled), 1000};

  void set(int db, const std::string& name, const std::string& value) {
    const Key key{Bytes(name)};
    REQUIRE(keyspace.put(db, key, keyspace.peek(db, key), string_value(value), kNoExpiry,
                         Event::kSet) == WriteResult::kOk);
  }
  void remove(int db, const std::string& name) {
    const Key key{Bytes(name)};
    if (const Found found = keyspace.peek(db, key)) keyspace.remove(db, key, found, Event::kDel);
  }
};

using Content = std::map<std::pair<int, std::string>, std::string>;

// What a start would read of these records.
void read_into(Content& content, int db, const rdb::KeyRecords& records, KeyspaceInTest& scratch) {
  rdb::Writer out;
  out.raw("REDIS0004");  // a version without a sum
  records.write_to(out);
  out.fixed(rdb::Opcode::kEnd);
  const std::string file = out.take();
  const auto key = [&](const rdb::FileKey& file_key, rdb::Reader& in) {
    rdb::Loaded loaded(scratch.keyspace);
    REQUIRE(rdb::load(in, file_key.type, Options{}, loaded));
    const std::string text = loaded.value.encoding == Encoding::kInt
                                 ? std::to_string(loaded.value.integer)
                                 : std::string(loaded.value.bytes);
    CHECK(content.emplace(std::pair(db, std::string(file_key.name)), text).second);
    return true;
  };
  rdb::TestFile bytes(file);
  REQUIRE(rdb::read_file(bytes, key).ok());
}

// Each key once, as it was, whatever happens to it while the walk goes on.
TEST_CASE("shard snapshot: the walk gives what there was when it began") {
  for (uint32_t seed = 0; seed < 12; seed++) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    KeyspaceInTest t, scratch;
    Content now;
    // Few names in some rounds, so that most are changed; many in others, so that segments split.
    const uint32_t names = seed % 2 == 0 ? 200 : 20000;
    const auto write = [&](ShardSnapshot* snapshot) {
      const int db = static_cast<int>(random() % kDatabases);
      if (snapshot != nullptr && random() % 300 == 0) {
        t.keyspace.flush(db);
        std::erase_if(now, [&](const auto& key) { return key.first.first == db; });
      }
      if (snapshot != nullptr && random() % 300 == 0) {
        t.keyspace.swap(0, 1);
        Content swapped;
        for (const auto& [key, value] : now)
          swapped[{key.first < 2 ? 1 - key.first : 2, key.second}] = value;
        now = std::move(swapped);
      }
      if (random() % 100 == 0) t.keyspace.upkeep().run(1000);
      const std::string name = "key:" + std::to_string(random() % names);
      if (random() % 4 == 0) {
        t.remove(db, name);
        now.erase({db, name});
      } else {
        const std::string value = "value " + std::to_string(random());
        t.set(db, name, value);
        now[{db, name}] = value;
      }
    };
    for (uint32_t i = 0; i < names; i++) write(nullptr);
    const Content then = now;

    ShardSnapshot snapshot;
    const rdb::FileForm form;
    SaveBuffers buffers;
    snapshot.begin(t.keyspace, 1000, form, buffers, [] {});
    Content saved;
    rdb::KeyRecords records(form);
    int db = 0;
    while (snapshot.walk(0, &db, &records)) {
      read_into(saved, db, records, scratch);
      records.clear();
      for (uint32_t i = random() % 300; i > 0; i--) write(&snapshot);
    }
    CHECK(saved == then);
    CHECK(buffers.values + buffers.names == 0);
    snapshot.end();
  }
}

TEST_CASE("shard snapshot: old values are counted until they are given in pieces, or dropped") {
  constexpr size_t kValueBytes = 12 << 10;  // Three of them fill a piece.
  KeyspaceInTest t;
  const auto name = [](int i) { return "key:" + std::to_string(i); };
  for (int i = 0; i < 30; i++) t.set(1, name(i), std::string(kValueBytes, 'x'));
  ShardSnapshot snapshot;
  SaveBuffers buffers;
  int put_aside = 0;
  snapshot.begin(t.keyspace, 1000, {}, buffers, [&] { put_aside++; });
  for (int i = 0; i < 80; i++) t.set(1, name(i % 40), "new");
  CHECK(put_aside == 30);
  CHECK(buffers.values / kValueBytes == 30);
  CHECK(buffers.names > 0);

  rdb::KeyRecords records({});
  int db = 0;
  REQUIRE(snapshot.take_put_aside(0, &db, &records));
  CHECK(db == 1);
  CHECK(records.keys() == 3);
  CHECK(buffers.values / kValueBytes == 27);
  snapshot.end();
  CHECK(buffers.values + buffers.names == 0);
}

TEST_CASE("shard snapshot: a key that is evicted frees its memory, and is not put aside") {
  KeyspaceInTest t;
  t.set(0, "key", "value");
  t.keyspace.evictor().set({.order = EvictionOrder::kLru});
  ShardSnapshot snapshot;
  SaveBuffers buffers;
  snapshot.begin(t.keyspace, 1000, {}, buffers, [] {});
  while (t.keyspace.size(0) > 0) REQUIRE(t.keyspace.evictor().evict() != EvictResult::kNone);
  CHECK(buffers.values + buffers.names == 0);
  snapshot.end();
}

TEST_CASE("shard snapshot: what was flushed is freed when it ends") {
  KeyspaceInTest t;
  const size_t before = t.keyspace.committed_bytes();
  for (int i = 0; i < 100; i++) t.set(0, "key:" + std::to_string(i), std::string(100 << 10, 'x'));
  ShardSnapshot snapshot;
  SaveBuffers buffers;
  snapshot.begin(t.keyspace, 1000, {}, buffers, [] {});
  t.keyspace.flush(0);
  CHECK(t.keyspace.used_bytes() < 1 << 20);
  t.keyspace.upkeep().run(1'000'000);
  CHECK(t.keyspace.committed_bytes() > before + (10 << 20) - (1 << 20));
  snapshot.end();
  t.keyspace.upkeep().run(1'000'000);
  t.keyspace.upkeep().defragment({}, 1'000'000);
  CHECK(t.keyspace.committed_bytes() < before + (1 << 20));
}

}  // namespace
}  // namespace cobnut
