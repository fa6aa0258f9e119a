// Snapshots of large values (rdb/sliced_record.h) against a model. COBNUT_SEED=7 runs that seed.
#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <map>
#include <random>
#include <set>

#include "executor/move_value.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "persist/snapshot/shard_snapshot.h"
#include "rdb/codec.h"
#include "rdb/testing/test_file.h"
#include "types/member_table/member_table.h"
#include "types/zset/sorted_set.h"

namespace cobnut {
namespace {

constexpr int64_t kMomentMs = 1000;
constexpr uint32_t kMemberNames = 1200;
constexpr Type kSlicedTypes[] = {Type::kHash, Type::kSet, Type::kZset};

struct ModelMember {
  std::string value;
  double score = 0;
  int64_t deadline_ms = kNoDeadline;
  bool operator==(const ModelMember&) const = default;
};
struct ModelValue {
  Type type = Type::kHash;
  int64_t expiry_ms = kNoExpiry;
  std::map<std::string, ModelMember> members;
  bool operator==(const ModelValue&) const = default;
};
using ModelKeys = std::map<std::pair<int, std::string>, ModelValue>;

struct SlicedShard {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), 1};
};

void set_member(SortedSet& set, Bytes name, const ModelMember& to) {
  const uint64_t hash = SortedSet::hash_of(name);
  const SortedSet::Location place = set.find(hash, name);
  if (!place) return set.insert(hash, name, to.score, to.deadline_ms);
  if (place.deadline_ms() != to.deadline_ms) return set.set_deadline(hash, place, to.deadline_ms);
  set.set_score(hash, place, to.score);
}

void set_member(MemberTable& table, Bytes name, const ModelMember& to) {
  const MemberLocation place = table.find(name);
  if (!place) return table.insert(place, name, to.value, to.deadline_ms);
  if (place.deadline_ms() != to.deadline_ms) return table.set_deadline(place, to.deadline_ms);
  table.set(place, to.value, to.deadline_ms);
}

ModelValue model_of(const Value& value, int64_t expiry_ms) {
  ModelValue model{.type = value.type, .expiry_ms = expiry_ms};
  const auto add = [&](const MemberView& each) {
    model.members[std::string(each.name)] = {std::string(each.value), each.score, each.deadline_ms};
  };
  REQUIRE(value.collection != nullptr);
  if (value.type == Type::kZset) {
    const auto& set = static_cast<const SortedSet&>(*value.collection);
    for (auto place = set.at_rank(0); place; place = set.next(place)) add(place.view());
  } else {
    static_cast<const MemberTable&>(*value.collection).for_each([&](const TableMember& each) {
      add(member_view(each));
    });
  }
  return model;
}

// A shard with large values, a snapshot of it, and a client that changes them at random.
class SlicedFixture final : private MutationListener {
 public:
  explicit SlicedFixture(uint32_t seed = 0) : random_(seed) { home.add_listener(this); }
  ~SlicedFixture() override { snapshot.end(); }

  uint32_t draw(uint32_t below) { return static_cast<uint32_t>(random_() % below); }

  ModelValue store(int db, Bytes name, Type type) {
    ModelValue model{.type = type,
                     .expiry_ms = has_ttls && draw(4) == 0 ? kMomentMs + draw(200) : kNoExpiry};
    Value value{.type = type, .encoding = Encoding::kHashtable};
    if (type == Type::kZset) {
      value.encoding = Encoding::kSkiplist;
      value.collection = new SortedSet(home.heap(), {.leaf_bytes = 512, .inner_children = 8});
    } else {
      using enum MemberTable::Values;
      value.collection = new MemberTable(home.heap(), type == Type::kHash ? kOne : kNone);
    }
    for (uint32_t i = 0; i < kMemberNames * 3 / 4; i++)
      set(*value.collection, type, member_name(i),
          model.members[member_name(i)] = draw_member(type));
    const Key key(name);
    REQUIRE(home.put(db, key, home.peek(db, key), value, model.expiry_ms, Event::kNone) ==
            WriteResult::kOk);
    return model;
  }

  void begin(const rdb::FileForm& form = {}, int64_t now_ms = kMomentMs) {
    form_ = form;
    home.set_now_ms(kMomentMs);
    snapshot.begin(home, now_ms, form, buffers, [] {});
    file_.raw(form.deadlines == rdb::Deadlines::kValkeyFields ? "VALKEY080" : "REDIS0012");
  }

  bool write_slice() {
    rdb::KeyRecords records(form_);
    int db = 0;
    if (!snapshot.walk(0, &db, &records)) return false;
    if (db != std::exchange(db_, db)) {
      file_.fixed(rdb::Opcode::kDatabase);
      file_.length(static_cast<uint64_t>(db));
    }
    records.write_to(file_);
    keys_ += records.keys();
    cuts += records.is_cut();
    return true;
  }

  // Writes the rest of the file, and reads it.
  ModelKeys finish() {
    while (write_slice()) {
    }
    CHECK(buffers.values + buffers.names == 0);
    file_.fixed(rdb::Opcode::kEnd);
    file_.fixed(uint64_t{0});  // no checksum
    rdb::TestFile file(file_.take());
    ModelKeys saved;
    const auto read = rdb::read_file(file, [&](const rdb::FileKey& key, rdb::Reader& in) {
      rdb::Loaded loaded(other_.keyspace);
      forms.insert(static_cast<rdb::ValueType>(key.type));
      if (!rdb::load(in, key.type, Options{}, loaded)) return false;
      const int64_t expiry_ms = key.expiry_ms < 0 ? kNoExpiry : key.expiry_ms;
      return saved
          .emplace(std::pair(key.db, std::string(key.name)), model_of(loaded.value, expiry_ms))
          .second;
    });
    REQUIRE(read.ok());
    CHECK(saved.size() == keys_);
    return saved;
  }

  void change_member(int db, const Key& key) {
    const Found found = home.edit(db, key);
    if (!found) return;
    const std::string name = member_name(draw(kMemberNames));
    if (draw(3) == 0) {
      erase(*found->collection(), found->type(), name);
    } else {
      set(*found->collection(), found->type(), name, draw_member(found->type()));
    }
    REQUIRE(home.arm_members(db, key, found) == WriteResult::kOk);
    if (found->collection()->elements() == 0) home.remove(db, key, found, Event::kDel);
  }

  void change_key(int db, const Key& key, const Key& target) {
    const Found found = home.peek(db, key);
    const uint32_t kind = draw(8);
    if (!found || kind == 0) return static_cast<void>(store(db, key.bytes, kSlicedTypes[draw(3)]));
    if (kind == 1) return home.remove(db, key, found, Event::kDel);
    if (kind == 2) return home.flush(db);
    if (kind == 3) return home.swap(0, 1);
    if (kind == 4) return static_cast<void>(home.evictor().evict());
    const KeyAt to{kind == 5 ? home : other_.keyspace, 1 - db, target};
    const WriteResult written =
        kind == 7 ? home.set_expiry(db, key, found, home.now_ms() + 1, Event::kExpire)
                  : move_value({home, db, key}, to, Event::kRenameFrom);
    REQUIRE(written == WriteResult::kOk);
  }

  void pass_time() {
    home.set_now_ms(home.now_ms() + 1);
    home.upkeep().run(1'000'000);
    home.upkeep().defragment({}, 1'000'000);
  }

 private:
  // Some names are integers, and some are too long for a leaf.
  static std::string member_name(uint32_t i) {
    return std::to_string(i) + std::string(i % 50 == 0 ? 300 : i % 5 * 20, 'm');
  }

  ModelMember draw_member(Type type) {
    ModelMember member;
    if (type == Type::kHash)
      member.value.assign(draw(20) == 0 ? 400 : 4, static_cast<char>('a' + draw(26)));
    if (type == Type::kZset) member.score = draw(20);
    if (has_ttls && draw(4) == 0) member.deadline_ms = kMomentMs - 20 + draw(200);
    return member;
  }

  static void set(Collection& collection, Type type, Bytes name, const ModelMember& to) {
    if (type == Type::kZset) return set_member(static_cast<SortedSet&>(collection), name, to);
    set_member(static_cast<MemberTable&>(collection), name, to);
  }

  void erase(Collection& collection, Type type, Bytes name) {
    if (type != Type::kZset) {
      auto& table = static_cast<MemberTable&>(collection);
      if (const MemberLocation place = table.find(name)) table.erase(place);
      return;
    }
    auto& sorted = static_cast<SortedSet&>(collection);
    const SortedSet::Location place = sorted.find(SortedSet::hash_of(name), name);
    if (!place) return;
    if (draw(10) > 0) return sorted.erase(SortedSet::hash_of(name), place);
    const size_t rank = sorted.rank(place);
    sorted.erase_ranks(rank, std::min<size_t>(30, sorted.elements() - rank));
  }

  // A snapshot may lack what expires or is evicted before its key has a record.
  void before_change(int db, const Key& key, const Entry* entry, ChangedBy by) override {
    const std::optional<int> db_then = home.pinned_as(db);
    if (!db_then || entry == nullptr || !met_.emplace(*db_then, key.bytes).second) return;
    const bool loses = by == ChangedBy::kKeyspace || home.reader(db).is_expired(*entry);
    if (loses && !entry->collection()->is_observed()) may_lack.emplace(*db_then, key.bytes);
  }

  std::mt19937 random_;
  SlicedShard shard_, other_;
  std::set<ModelKeys::key_type> met_;
  rdb::FileForm form_;
  rdb::Writer file_;
  int db_ = 0;
  uint64_t keys_ = 0;

 public:
  Keyspace& home = shard_.keyspace;
  SaveBuffers buffers;
  ShardSnapshot snapshot;
  bool has_ttls = false;
  size_t cuts = 0;
  std::set<rdb::ValueType> forms;
  std::set<ModelKeys::key_type> may_lack;
};

// Takes out of the model what a snapshot leaves out. `saved` decides where it has a choice.
void leave_out(ModelValue& model, const ModelValue& saved, rdb::Deadlines known, int64_t now_ms,
               int64_t reaped_ms) {
  std::erase_if(model.members, [&](const auto& each) {
    return each.second.deadline_ms < (saved.members.contains(each.first) ? now_ms : reaped_ms);
  });
  if (model.type == Type::kHash ? known != rdb::Deadlines::kNone : known == rdb::Deadlines::kAll)
    return;
  for (auto& [name, member] : model.members) member.deadline_ms = kNoDeadline;
}

size_t cuts_of_random_snapshot(uint32_t seed) {
  CAPTURE(seed);
  constexpr std::array<Bytes, 3> kNames = {"hash", "set", "zset"};
  SlicedFixture fixture(seed);
  fixture.has_ttls = seed % 2 == 1;
  fixture.home.evictor().set({.order = EvictionOrder::kLru});
  ModelKeys then;
  for (int db = 0; db < 2; db++) {
    for (size_t i = 0; i < kNames.size(); i++)
      then[{db, std::string(kNames[i])}] = fixture.store(db, kNames[i], kSlicedTypes[i]);
  }
  const auto known = static_cast<rdb::Deadlines>(seed / 2 % 4);
  const int64_t now_ms = fixture.draw(4) == 0 ? kBeforeAllExpiry : kMomentMs;
  fixture.begin({.compressed = fixture.draw(2) == 0, .deadlines = known}, now_ms);
  const uint32_t writes_max = seed % 3 == 0 ? 2 : 60;  // between two slices
  do {
    const auto key = [&] { return Key(kNames[fixture.draw(3)]); };
    const auto db = [&] { return static_cast<int>(fixture.draw(2)); };
    for (uint32_t i = fixture.draw(writes_max); i > 0; i--) fixture.change_member(db(), key());
    if (fixture.draw(20) == 0) fixture.change_key(db(), key(), key());
    fixture.pass_time();
  } while (fixture.write_slice());

  ModelKeys saved = fixture.finish();
  std::erase_if(then, [&](const auto& key) {
    const bool has_expired =
        key.second.expiry_ms != kNoExpiry && key.second.expiry_ms < fixture.home.now_ms();
    return !saved.contains(key.first) && (has_expired || fixture.may_lack.contains(key.first));
  });
  for (auto& [key, model] : then)
    leave_out(model, saved[key], known, now_ms,
              fixture.may_lack.contains(key) ? fixture.home.now_ms() : now_ms);
  CHECK(saved == then);
  return fixture.cuts;
}

TEST_CASE("shard snapshot: the slices of large values give what there was when it began") {
  constexpr uint32_t kSeeds = 24;
  if (const char* const one = std::getenv("COBNUT_SEED")) {
    cuts_of_random_snapshot(static_cast<uint32_t>(std::strtoul(one, nullptr, 10)));
    return;
  }
  size_t cuts = 0;
  for (uint32_t seed = 0; seed < kSeeds; seed++) cuts += cuts_of_random_snapshot(seed);
  CHECK(cuts > 30 * kSeeds);
}

TEST_CASE(
    "moment: a write to a large value keeps little, and a deleted one is charged until the end") {
  for (const Type type : kSlicedTypes) {
    SlicedFixture fixture;
    const Key key{Bytes("large")};
    fixture.store(0, key.bytes, type);
    fixture.begin();
    fixture.change_member(0, key);
    CHECK(fixture.buffers.values < 4096);
    REQUIRE(fixture.write_slice());
    CHECK(fixture.cuts == 1);

    const size_t bytes = fixture.home.heap().used_bytes();
    fixture.home.remove(0, key, fixture.home.peek(0, key), Event::kDel);
    fixture.pass_time();
    CHECK(fixture.home.heap().living_bytes() == 0);
    CHECK(fixture.home.heap().used_bytes() == bytes);
    CHECK(fixture.buffers.values >= bytes);

    fixture.snapshot.end();  // as BGSAVE CANCEL does
    fixture.pass_time();
    CHECK(fixture.home.heap().used_bytes() == 0);
    CHECK(fixture.buffers.values == 0);
  }
}

TEST_CASE(
    "moment: large values whose members with TTLs have all expired get forms that Redis reads") {
  SlicedFixture fixture;
  fixture.has_ttls = true;
  for (const Type type : kSlicedTypes)
    fixture.store(0, std::to_string(static_cast<int>(type)), type);
  fixture.begin({}, 2 * kMomentMs);
  CHECK(fixture.finish().size() == 3);
  CHECK(fixture.forms ==
        std::set{rdb::ValueType::kHash, rdb::ValueType::kSet, rdb::ValueType::kZset2});
}

}  // namespace
}  // namespace cobnut
