#include "keyspace/compression/repacker.h"

#include <doctest/doctest.h>

#include "compression/testing/test_records.h"
#include "compression/trainer.h"
#include "keyspace/compression/compressed_values.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

// The map c:* is compressed or not. MapFixture checks its weight in the end.
struct CompressingStore : MapFixture {
  static constexpr uint32_t kSample = 32;

  void compress(bool on) {
    MapPolicy policy{.name = "c:*"};
    if (on) policy.trainer = std::make_shared<compression::Trainer>(1);
    if (on) policy.trainer->set_sample_values(kSample);
    define({policy});
    run_background();
  }
  void put(uint32_t number, const std::string& text, int64_t expiry_ms = kNoExpiry) {
    const std::string name = "c:" + std::to_string(number);
    REQUIRE(keyspace.put(0, Key(name), keyspace.edit(0, Key(name)), string_value(text), expiry_ms,
                         Event::kSet) == WriteResult::kOk);
  }
  bool walk(Repacker::Room room) {
    return repacker.run(20'000, [&](MapNumber) { return room; });
  }
  uint64_t compressed() const { return keyspace.compressed_values().of(1).values.get(); }

  Repacker repacker{keyspace};
};

TEST_CASE("the walks keep all that an entry has beside its value, and record no change") {
  CompressingStore store;
  Keyspace& keyspace = store.keyspace;
  keyspace.keep_locations(true);
  store.compress(false);
  for (uint32_t i = 0; i < 100; i++)
    store.put(i, record_of_shape(i), MapFixture::kStartMs + 900'000);
  const Key key("c:7");
  keyspace.set_sticky(0, key, keyspace.peek(0, key), true);
  keyspace.peek(0, key).entry->set_location({LogLocation::Area::kOld, 77});
  store.pass(60'000);
  const uint64_t changes = keyspace.stats().dirty.get();
  for (const bool on : {true, false}) {
    store.compress(on);
    store.repacker.compress_loaded();
    while (store.walk(Repacker::Room::kYes)) {
    }
    CHECK(store.compressed() == (on ? 100 : 0));
    const Found found = keyspace.peek(0, key);
    TextBuffer buffer;
    CHECK(found->text(buffer) == record_of_shape(7));
    CHECK(found->text_size() == record_of_shape(7).size());
    CHECK((found->is_sticky() && found->map() == 1 && !found->location().is_changed()));
    CHECK(found->location().low_number() == 77);
    CHECK(found->expiry_ms() == MapFixture::kStartMs + 900'000);
    CHECK(found->idle_seconds(keyspace.clock_ms()) == 60);
    CHECK(keyspace.stats().dirty.get() == changes);
    CHECK(fault_in_maps(keyspace) == "");
  }
  CHECK(compression::count_dictionaries(1) == 0);
}

TEST_CASE("unpacking waits for eviction, or is tried again when there is room") {
  CompressingStore store;
  store.compress(true);
  for (uint32_t i = 0; i < 100; i++) store.put(i, record_of_shape(i));
  store.repacker.compress_loaded();
  store.compress(false);
  for (int i = 0; i < 100; i++) REQUIRE(store.walk(Repacker::Room::kSoon));
  while (store.walk(Repacker::Room::kNo)) {
  }
  store.pass(1000);
  CHECK(!store.walk(Repacker::Room::kNo));
  CHECK(store.compressed() == 100);
  while (store.walk(Repacker::Room::kYes)) {
  }
  CHECK(store.compressed() == 0);
}

TEST_CASE("a map whose values have stopped shrinking tries one in a hundred") {
  CompressingStore store;
  store.compress(true);
  for (uint32_t i = 0; i < 200; i++) {
    store.put(i % 40, i < 40 ? record_of_shape(i) : noise(i, 500));
    store.repacker.compress_loaded();
  }
  REQUIRE(store.compressed() == 0);
  for (uint32_t i = 0; i < 300; i++) store.put(i, record_of_shape(i));
  CHECK(store.compressed() == 3);
}

}  // namespace
}  // namespace cobnut::testing
