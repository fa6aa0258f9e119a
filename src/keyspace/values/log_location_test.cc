#include "keyspace/values/log_location.h"

#include <doctest/doctest.h>

#include <string>

#include "keyspace/keyspace.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

using Area = LogLocation::Area;

TEST_CASE("log locations: each file has a run of numbers") {
  LogLocations locations;
  locations.count(Area::kStream);
  locations.note_file(Area::kStream, 4);
  locations.note_file(Area::kStream, 5);  // this shard has nothing there
  locations.count(Area::kStream);
  locations.count(Area::kYoung);
  locations.note_file(Area::kStream, 6);
  const LogLocation last = locations.count(Area::kStream);
  locations.note_file(Area::kStream, 6);
  REQUIRE(locations.runs(Area::kStream).size() == 2);
  const LogLocations::Run run = locations.runs(Area::kStream)[1];
  CHECK((run.first == 1 && run.count == 2 && run.file == 6));
  CHECK(locations.number_of(last) == 2);
  CHECK(locations.number_of(last.changed()) == 2);
  CHECK(locations.spread(Area::kStream) == 3);
  locations.forget_files(Area::kStream, [](uint32_t file) { return file == 4; });
  CHECK(locations.spread(Area::kStream) == 2);
  CHECK(locations.runs(Area::kYoung).empty());
}

TEST_CASE("log locations: a location tells its number after the low bits have wrapped") {
  LogLocations locations;
  locations.skip_for_test(Area::kOld, 3 * LogLocation::kNumbers - 1);
  const LogLocation before = locations.count(Area::kOld), after = locations.count(Area::kOld);
  CHECK(after);
  CHECK(after.low_number() == 0);
  locations.skip_for_test(Area::kOld, LogLocation::kNumbers - 2);
  CHECK(locations.number_of(before) == 3 * LogLocation::kNumbers - 1);
  CHECK(locations.number_of(after) == 3 * LogLocation::kNumbers);
}

TEST_CASE("log locations: an entry of any shape keeps its location, and each change marks it") {
  const LogLocation location(Area::kYoung, 12345);
  for (const size_t key_bytes : {1, 16, 300, 2000}) {
    for (const size_t value_bytes : {0, 20, 64, 255, 256, 2048, 5000}) {
      for (const bool had_room : {false, true}) {
        CAPTURE(key_bytes);
        CAPTURE(value_bytes);
        CAPTURE(had_room);
        PagePool pages;
        Keyspace keys(0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 0);
        const std::string name(key_bytes, 'k'), text(value_bytes, 'v');
        const Key key{Bytes(name)};
        keys.keep_locations(had_room);
        REQUIRE(keys.put(0, key, {}, string_value(text), 9000, Event::kSet) == WriteResult::kOk);
        keys.keep_locations(true);
        const auto after = [&](bool is_changed, const auto& step) {
          Found found = keys.peek(0, key);
          keys.set_location(0, found, location);
          step(found);
          found = keys.peek(0, key);
          CHECK(found->location().is_of_same_record(location));
          CHECK(found->location().is_changed() == is_changed);
          CHECK(found->key() == name);
          CHECK(found->bytes().starts_with(text));
        };
        CHECK_FALSE(keys.peek(0, key)->location());
        after(false, [](Found found) { CHECK(found->expiry_ms() == 9000); });
        for (const int64_t expiry_ms : {kNoExpiry, INT64_MAX, int64_t{7000}})
          after(true,
                [&](Found found) { keys.set_expiry(0, key, found, expiry_ms, Event::kNone); });
        after(true, [&](Found found) { keys.set_sticky(0, key, found, true); });
        after(true, [&](Found found) {
          REQUIRE(keys.resize_string(0, key, found, value_bytes + 300) != nullptr);
          keys.committed(0, key, Event::kAppend);
        });
        after(true, [&](Found found) {
          keys.put(0, key, found, string_value(text), kNoExpiry, Event::kSet);
        });
      }
    }
  }
}

}  // namespace
}  // namespace cobnut
