// Snapshots of large lists and streams (rdb/frozen_value.h) against a model, which is their
// serialized form at the point in time. COBNUT_SEED=7 runs that seed.
#include <doctest/doctest.h>

#include <cstdlib>
#include <optional>
#include <random>

#include "executor/move_value.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/testing/test_blocks.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "persist/snapshot/shard_snapshot.h"
#include "rdb/codec.h"
#include "rdb/frozen_value.h"
#include "types/list/list.h"
#include "types/stream/stream.h"

namespace cobnut {
namespace {

// Makes lists and streams of many small blocks, and calls every function that changes one.
class BlockEditor {
 public:
  static constexpr uint32_t kKinds = 16;  // how many kinds change() knows

  explicit BlockEditor(uint32_t seed) : random_(seed) {}
  size_t draw(size_t below) { return random_() % below; }

  Value make(CollectionHeap& heap, Type type) {
    if (type == Type::kList) {
      auto* list = new List(heap, {.bytes = 1024, .elements = 30});
      while (list->bytes() < kBytes) list->push(end(), listpack::Element(text()));
      return {.type = type, .encoding = Encoding::kQuicklist, .collection = list};
    }
    auto* stream = new StreamValue(heap);
    while (stream->bytes() < kBytes) {
      append(*stream);
      deliver(*stream, stream->last_id());
    }
    return {.type = type, .encoding = Encoding::kStream, .collection = stream};
  }

  void change(const Entry& entry, size_t kind) {
    if (entry.type() == Type::kList) return change(static_cast<List&>(*entry.collection()), kind);
    auto& stream = static_cast<StreamValue&>(*entry.collection());
    const StreamId id{1 + draw(stream.last_id().ms + 1), 0};
    kind < 7 ? change_entries(stream, id, kind) : change_group(stream, id, kind - 7);
  }

 private:
  static constexpr size_t kBytes = 64 << 10;

  ListEnd end() { return draw(2) == 0 ? ListEnd::kFront : ListEnd::kBack; }
  std::string text() {
    const size_t number = draw(20);
    return std::to_string(number) + std::string(draw(200) == 0 ? 1500 : number * 4, 'v');
  }

  void change(List& list, size_t kind) {
    const std::string bytes = text();
    const listpack::Element element(bytes);
    const size_t size = list.elements();
    kind = size < 100 ? 0 : kind % 6;
    if (kind == 0) list.push(end(), element);
    if (kind == 1) list.pop(end(), 1);
    if (kind == 2) list.pop(end(), 1 + draw(40));
    if (kind == 3) list.insert(list.find(draw(size)), element);
    if (kind == 4) list.replace(list.find(draw(size)), element);
    if (kind == 5) list.erase_equal(element, end(), 1 + draw(60));
  }

  void append(StreamValue& stream) {
    const std::string value = text();
    const Bytes pairs[] = {draw(9) == 0 ? "other" : "field", value};
    REQUIRE(stream.append({stream.last_id().ms + 1, 0}, pairs, {.block_entries = 20}));
  }
  ConsumerGroup& group_of(StreamValue& stream) {
    const Bytes name = draw(5) == 0 ? "rare" : "usual";
    stream.create_group(name, {}, 0);
    return *stream.find_group(name);
  }
  Consumer* consumer_of(StreamValue& stream, ConsumerGroup& group) {
    const std::string name(draw(3), 'c');
    Consumer* const known = group.find_consumer(name);
    return known != nullptr ? known : group.create_consumer(stream, name, 1);
  }
  void deliver(StreamValue& stream, StreamId id) {
    ConsumerGroup& group = group_of(stream);
    Consumer* const consumer = consumer_of(stream, group);
    consumer->active_ms = static_cast<int64_t>(draw(draw(50) == 0 ? 1'000'000 : 200));
    group.assign(stream, id, consumer, consumer->active_ms, draw(5));
  }

  void change_entries(StreamValue& stream, StreamId id, size_t kind) {
    if (kind < 2 || stream.length() < 100) return append(stream);
    if (kind == 2) stream.remove(id);
    if (kind == 3) {  // a later block may then have the id of an earlier one
      for (size_t i = draw(25); i > 0; i--) stream.remove(stream.last_entry_id());
    }
    if (kind == 4) stream.set_last_id(stream.last_entry_id());
    if (kind < 5) return;
    stream.trim({.by = StreamTrim::By::kLength,
                 .whole_blocks = kind == 6,
                 .length = stream.length() - draw(30),
                 .references = static_cast<StreamReferences>(draw(3))});
  }

  void change_group(StreamValue& stream, StreamId id, size_t kind) {
    ConsumerGroup& group = group_of(stream);
    if (kind < 3) deliver(stream, {kind == 2 ? stream.last_id().ms : id.ms, kind});
    if (kind == 3) group.last_id = id;
    if (kind == 4) group.release(stream, id, 1);
    for (size_t i = kind == 5 ? draw(80) : 0; i > 0; i--) group.acknowledge(stream, {id.ms + i, 0});
    if (draw(8) > 0) return;
    if (kind == 6) group.remove_consumer(stream, consumer_of(stream, group));
    if (kind == 7) stream.destroy_group("rare");
    if (kind == 8) stream.track_producers({}).add(stream, {"producer", "iid"}, id);
  }

  std::mt19937 random_;
};

// A second observer beside the snapshot, as a compaction is.
class CheckedFreeze {
 public:
  explicit CheckedFreeze(const Entry& entry)
      : value_(entry, rdb::Writer(rdb::LongTexts::kPlain), [](int64_t) {}) {
    rdb::append_value_body(then_, entry);
  }
  ~CheckedFreeze() {
    while (write_slice()) {
    }
    value_.release();
    CHECK((out_.written() == then_));
  }
  bool write_slice() { return value_.write_slice(out_, 1, 0); }

 private:
  rdb::FrozenValue value_;
  rdb::Writer out_{rdb::LongTexts::kPlain};
  std::string then_;
};

struct BlockFixture {
  BlockFixture(uint32_t seed, Type its_type) : editor(seed), type(its_type) { store(); }
  ~BlockFixture() { snapshot.end(); }

  void store() {
    REQUIRE(home.put(db, key, home.peek(db, key), editor.make(home.heap(), type), kNoExpiry,
                     Event::kNone) == WriteResult::kOk);
  }
  void change_value(size_t kind) {
    if (const Found found = home.edit(db, key)) editor.change(*found.entry, kind);
  }
  // `db` and `key` follow the value.
  void change_key() {
    const Found found = home.peek(db, key);
    const size_t kind = editor.draw(7);
    if (!found || kind == 0) return store();
    if (kind == 1) return home.remove(db, key, found, Event::kDel);
    if (kind == 2) return home.flush(db);
    if (kind == 3) {
      REQUIRE(home.set_expiry(db, key, found, home.now_ms() + 1, Event::kExpire) ==
              WriteResult::kOk);
      return;
    }
    db = 1 - db;
    if (kind == 4) return home.swap(0, 1);
    const Key from = std::exchange(key, Key(Bytes("renamed")));
    Keyspace& to = kind == 5 ? home : other;
    REQUIRE(move_value({home, 1 - db, from}, {to, db, key}, Event::kNone) == WriteResult::kOk);
    for (size_t i = 0; i < BlockEditor::kKinds; i++) editor.change(*to.edit(db, key).entry, i);
  }
  void pass_time() {
    home.set_now_ms(home.now_ms() + 1);
    home.upkeep().run(1'000'000);
    home.upkeep().defragment({}, 1'000'000);
  }

  BlockEditor editor;
  const Type type;
  PagePool pages;
  Keyspace home{0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), 1};
  Keyspace other{0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), 1};
  int db = 0;
  Key key{Bytes("large")};
  SaveBuffers buffers;
  ShardSnapshot snapshot;
};

void check_snapshot_of_blocks(uint32_t seed) {
  CAPTURE(seed);
  BlockFixture f(seed, seed % 2 == 0 ? Type::kList : Type::kStream);
  const rdb::FileForm form{.compressed = false,
                           .deadlines = static_cast<rdb::Deadlines>(f.editor.draw(4))};
  for (size_t i = f.editor.draw(20); i > 0; i--) f.change_value(f.editor.draw(BlockEditor::kKinds));
  rdb::KeyRecords then(form), slice(form);
  then.add(f.key.bytes, *f.home.peek(0, f.key).entry, f.home, 1);
  f.snapshot.begin(f.home, 1, form, f.buffers, [] {});

  rdb::Writer expected, saved;
  uint64_t keys = 0, cuts = 0;
  std::optional<CheckedFreeze> second;
  for (bool has_more = true; has_more; slice.clear()) {
    const Found found = f.home.peek(f.db, f.key);
    if (found && f.editor.draw(10) == 0) second.emplace(*found.entry);
    for (size_t i = f.editor.draw(6); i > 0; i--)
      f.change_value(f.editor.draw(BlockEditor::kKinds));
    if (cuts > 0 && f.editor.draw(50) == 0) f.change_key();
    f.pass_time();
    if (second && !second->write_slice()) second.reset();
    int db = 0;
    has_more = f.snapshot.walk(0, &db, &slice);
    slice.write_to(saved);
    saved.needs_version(slice.version());
    keys += slice.keys();
    cuts += slice.is_cut();
  }
  then.write_to(expected);
  CHECK((saved.written() == expected.written()));
  CHECK(saved.version() == then.version());
  CHECK(keys == 1);
  CHECK(cuts > 20);
  CHECK(f.buffers.values == 0);
}

TEST_CASE("shard snapshot: the slices of a list or a stream give what there was when it began") {
  if (const char* const one = std::getenv("COBNUT_SEED"))
    return check_snapshot_of_blocks(static_cast<uint32_t>(std::strtoul(one, nullptr, 10)));
  for (uint32_t seed = 0; seed < 100; seed++) check_snapshot_of_blocks(seed);
}

// No earlier change has copied a block here, which would hide a missing call of before_change().
TEST_CASE("shard snapshot: each single change leaves a frozen value as it was") {
  for (uint32_t seed = 0; seed < 12; seed++) {
    CAPTURE(seed);
    BlockFixture f(seed, seed % 2 == 0 ? Type::kList : Type::kStream);
    for (int i = 0; i < 300; i++) {
      const CheckedFreeze frozen(*f.home.peek(0, f.key).entry);
      f.change_value(f.editor.draw(BlockEditor::kKinds));
    }
  }
}

TEST_CASE("shard snapshot: a frozen value stays as it was while blocks change their form") {
  const AllBlocksCompressed forced;
  for (uint32_t seed = 0; seed < 6; seed++) {
    CAPTURE(seed);
    BlockFixture f(seed, seed % 2 == 0 ? Type::kList : Type::kStream);
    for (int i = 0; i < 300; i++) {
      const Entry& entry = *f.home.peek(0, f.key).entry;
      const CheckedFreeze frozen(entry);
      CompressibleCollection& value = *as_compressible(entry.type(), entry.collection());
      value.set_plain_depth(i < 250 ? 1 : 0);
      value.repack_some(true);
      if (i == 200) CHECK(value.compressed_blocks() > 0);
      f.change_value(f.editor.draw(BlockEditor::kKinds));
    }
  }
}

TEST_CASE("shard snapshot: an append keeps little, and a deleted list or stream is charged") {
  for (const Type type : {Type::kList, Type::kStream}) {
    BlockFixture f(0, type);
    f.snapshot.begin(f.home, 1, {}, f.buffers, [] {});
    f.change_value(0);
    const size_t bytes = f.home.heap().used_bytes();
    CHECK(f.buffers.values < bytes / 6);

    f.home.remove(0, f.key, f.home.peek(0, f.key), Event::kDel);
    f.pass_time();
    CHECK(f.home.heap().used_bytes() == bytes);
    CHECK(f.buffers.values >= bytes);

    f.snapshot.end();  // as BGSAVE CANCEL does
    f.pass_time();
    CHECK(f.home.heap().used_bytes() == 0);
    CHECK(f.buffers.values == 0);
  }
}

}  // namespace
}  // namespace cobnut
