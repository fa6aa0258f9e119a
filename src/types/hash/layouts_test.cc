// Compares hashes in layouts with a plain list of fields, and checks what is learned and freed.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "keyspace/expiry/field_ttl_counts.h"
#include "keyspace/hashes/shard_layouts.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "types/hash/hash.h"
#include "types/hash/hash_repacker.h"

namespace cobnut {
namespace {

using Names = std::vector<std::string>;

struct PlainField {
  std::string name, value;
  int64_t deadline_ms = kNoDeadline;

  bool operator==(const PlainField&) const = default;
};
using PlainHash = std::vector<PlainField>;

Names numbered(const std::string& prefix, size_t count) {
  Names names;
  for (size_t i = 0; i < count; i++) names.push_back(prefix + std::to_string(i));
  return names;
}

struct Rows {
  static constexpr HashLimits kDefaults{.fields = 512, .text_bytes = 64};

  PagePool pages;
  Keyspace keyspace{
      0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 1'700'000'000'000};
  HashRepacker repacker{keyspace};
  size_t keys = 0;

  HashEdit edit(const Key& key) { return {keyspace, 0, key, keyspace.edit(0, key), kDefaults}; }
  Found find(size_t number) { return keyspace.peek(0, Key(std::to_string(number))); }

  // Adds a hash whose values take one byte each. Its key is the next number.
  void add(const Names& names, bool field_by_field = false) {
    const std::string number = std::to_string(keys++);
    const Key key(number);
    std::vector<Bytes> pairs;
    for (const std::string& name : names) {
      pairs.insert(pairs.end(), {name, "1"});
      if (!field_by_field) continue;
      HashEdit hash = edit(key);
      ASSERT(hash.set(name, "1") == HashEdit::Set::kAdded && hash.committed(Event::kHset));
    }
    size_t added = 0;
    if (!field_by_field)
      ASSERT(edit(key).create(pairs, Event::kHset, &added) == HashEdit::Set::kAdded);
  }

  PlainHash read(size_t number) {
    PlainHash fields;
    if (!find(number)) return fields;
    HashView(*find(number).entry, keyspace.now_ms()).for_each([&](const HashField& each) {
      char name[kIntTextMax], value[kIntTextMax];
      fields.push_back({std::string(each.field.text(name)), std::string(each.value.text(value)),
                        each.deadline_ms});
    });
    return fields;
  }

  void settle() {
    while (repacker.run(INT64_MAX)) keyspace.set_now_ms(keyspace.now_ms() + 1000);
    while (keyspace.upkeep().run(1'000'000)) {
    }
  }

  // Returns the mean bytes of markers and own names, in the hashes of add() from this number on.
  double name_bytes(size_t first = 0) {
    size_t bytes = 0;
    for (size_t i = first; i < keys; i++)
      bytes += find(i)->bytes().size() - sizeof(PackedHashHeader) - find(i)->hash_header().fields;
    return static_cast<double>(bytes) / static_cast<double>(keys - first);
  }
};

// Sets or removes one field, or changes its TTL.
void change_both(HashEdit& hash, PlainHash& model, const PlainField& field, uint64_t action) {
  const auto known = std::ranges::find(model, field.name, &PlainField::name);
  REQUIRE(hash.value(field.name).has_value() == (known != model.end()));
  if (known == model.end()) {
    REQUIRE(!hash.erase(field.name));
    REQUIRE(hash.set(field.name, field.value, field.deadline_ms) == HashEdit::Set::kAdded);
    model.push_back(field);
  } else if (action % 3 == 0) {
    REQUIRE(hash.erase(field.name));
    model.erase(known);
  } else if (action % 3 == 1) {
    REQUIRE(hash.set_deadline(field.name, known->deadline_ms = field.deadline_ms));
  } else {
    REQUIRE(hash.set(field.name, field.value, field.deadline_ms) == HashEdit::Set::kUpdated);
    *known = field;
  }
  REQUIRE(hash.committed(Event::kHset));
}

}  // namespace

TEST_CASE("a hash in a layout equals a list of its fields, with every kind of marker") {
  const Names columns = numbered("column", kColumnsMax);
  const LayoutReference layout =
      layout_table.add(std::vector<Bytes>(columns.begin(), columns.end()));
  std::mt19937_64 random(1);
  for (const int first : {0, 60, 252, 504}) {
    Names names(columns.begin() + first, columns.begin() + first + 8);
    names.insert(names.end(), {"", "17", std::string(70, 'n')});
    const Names values = {"", "1", "-300", "text", std::string(330, 'v'), std::string(340, 'v')};
    Rows rows;
    const Key key("0");
    PlainHash model;
    size_t with_layout = 0;
    for (int step = 0; step < 4000; step++) {
      const int64_t ttl_ms = 1000 * static_cast<int64_t>(random() % 4) + 500;
      HashEdit hash = rows.edit(key);
      change_both(hash, model,
                  {names[random() % names.size()], values[random() % values.size()],
                   random() % 3 == 0 ? rows.keyspace.now_ms() + ttl_ms : kNoDeadline},
                  random());
      if (random() % 16 == 0) {
        rows.keyspace.set_now_ms(rows.keyspace.now_ms() + 1000);
        std::erase_if(model,
                      [&](const auto& each) { return each.deadline_ms < rows.keyspace.now_ms(); });
        REQUIRE(rows.read(0) == model);
        rows.settle();
      }
      REQUIRE(rows.read(0) == model);
      const auto has_ttl = [](const PlainField& each) { return each.deadline_ms != kNoDeadline; };
      REQUIRE((rows.keyspace.field_ttl_counts().hashes[0].get() == 1) ==
              std::ranges::any_of(model, has_ttl));
      with_layout += rows.find(0) && rows.find(0)->hash_header().layout == layout.number();
    }
    CHECK(with_layout > 2000);
    rows.keyspace.flush(0);
    rows.settle();
    CHECK(rows.keyspace.layouts().saved_bytes() == 0);
  }
}

TEST_CASE("the rows of a table share their names, including the first rows") {
  Rows rows;
  std::mt19937_64 random(2);
  Names names = numbered("a column of a table ", 24);
  double name_bytes_max = 0;
  SUBCASE("whole") {
    while (rows.keys < 1000) rows.add(names);
  }
  SUBCASE("field by field") {
    while (rows.keys < 1500) rows.add(names, true);
  }
  SUBCASE("in random order") {
    names = numbered("a column of a map ", 24);
    for (; rows.keys < 1000; std::ranges::shuffle(names, random)) rows.add(names);
    name_bytes_max = 24;
  }
  SUBCASE("with 20 optional columns") {
    names = numbered("an optional column ", 24);
    while (rows.keys < 5000) {
      Names present(names.begin(), names.begin() + 4);
      for (size_t i = 4; i < names.size(); i++)
        if (random() % 24 < i) present.push_back(names[i]);
      rows.add(present);
    }
    name_bytes_max = 12;
  }
  rows.settle();
  CHECK(rows.name_bytes() <= name_bytes_max);
  CHECK(layout_table.size() <= 12);
  rows.keyspace.flush(0);
  rows.settle();
  CHECK(layout_table.size() == 0);
  CHECK(layout_memory_bytes() == 0);
}

TEST_CASE("tables with common columns are learned side by side") {
  Rows rows;
  while (rows.keys < 40'000) {
    Names names = numbered("table " + std::to_string(rows.keys % 40) + " column ", 3);
    names.insert(names.begin(), "id");
    names.insert(names.end(), {"created_at", "updated_at"});
    rows.add(names);
  }
  rows.settle();
  CHECK(rows.name_bytes() < 3);
}

TEST_CASE("names that are data make no layout") {
  Rows rows;
  std::mt19937_64 random(3);
  while (rows.keys < 20'000) {
    Names cart = {"owner"};
    for (size_t i = random() % 8; i < 8; i++)
      cart.push_back("sku-" + std::to_string(random() % 500 * 8 + i));
    rows.add(cart, rows.keys % 2 == 0);
  }
  CHECK(layout_table.size() == 0);
}

TEST_CASE("a flood of layouts stops by itself, and a larger table still gets one") {
  Rows rows;
  for (int table = 0; table < 1500; table++) {
    const Names names = numbered("odd " + std::to_string(table) + " ", 2);
    for (int i = 0; i < 130; i++) rows.add(names);
  }
  CHECK(layout_table.size() >= 256);
  CHECK(layout_table.size() <= 768);
  const size_t first = rows.keys;
  while (rows.keys < first + 10'000) rows.add({"a good name", "another"});
  CHECK(rows.name_bytes(first + 9000) == 0);
}

TEST_CASE("a full table of layouts refuses more, and reuses a free number") {
  std::vector<LayoutReference> all;
  const Bytes names[] = {"name"};
  while (LayoutReference next = layout_table.add(names)) all.push_back(std::move(next));
  CHECK(all.size() == LayoutTable::kNumbers - 1);
  const LayoutNumber freed = std::exchange(all[100], {}).number();
  CHECK(!LayoutReference(freed));
  CHECK(layout_table.add(names).number() == freed);
}

TEST_CASE("shards on several threads learn, use and free the same layouts") {
  std::atomic<size_t> wrong{0};
  const auto work = [&] {
    Rows rows;
    for (int round = 0; round < 20; round++) {
      const Names names = numbered("round " + std::to_string(round % 5) + " ", 2);
      const PlainHash expected = {{names[0], "1"}, {names[1], "1"}};
      for (int i = 0; i < 200; i++) rows.add(names, i % 2 == 0);
      rows.settle();
      for (size_t i = rows.keys - 200; i < rows.keys; i++) wrong += rows.read(i) != expected;
      rows.keyspace.flush(0);
      rows.settle();
    }
  };
  const uint64_t additions = layout_table.additions();
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) thread = std::thread(work);
  for (std::thread& thread : threads) thread.join();
  CHECK(wrong == 0);
  CHECK(layout_table.additions() >= additions + 5);
  CHECK(layout_memory_bytes() == 0);
}

}  // namespace cobnut
