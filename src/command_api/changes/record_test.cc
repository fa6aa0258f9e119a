#include "command_api/changes/record.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

TEST_CASE("record: what was written is read, one behind the other") {
  const std::string big_arg(300, 'x');
  const Bytes argv[] = {"SET", "key", big_arg, ""};
  std::string bytes;
  append_record(bytes, {.flags = Record::kMade | Record::kJoined, .db = 700, .argv = argv});
  CHECK(bytes.size() % 8 == 0);
  append_record(bytes, {.kind = Record::Kind::kValue,
                        .flags = Record::kMade,
                        .key = "other",
                        .expiry_ms = 1'700'000'000'000,
                        .last_use_s = 77,
                        .value = "abc"});
  append_record(bytes, {.kind = Record::Kind::kValue,
                        .key = "popular",
                        .last_use_s = Record::kNoLastUse,
                        .frequency = 200,
                        .value = "d"});
  append_record(bytes, {.kind = Record::Kind::kCompaction, .key_index = 0, .from = 12});
  Bytes rest = bytes;
  std::vector<Bytes> read;
  Record record;
  REQUIRE(read_record(&rest, &read, &record));
  CHECK(read == std::vector<Bytes>(std::begin(argv), std::end(argv)));
  CHECK(record.flags == (Record::kMade | Record::kJoined));
  CHECK(record.db == 700);
  CHECK(record.key_name() == "key");
  REQUIRE(read_record(&rest, &read, &record));
  CHECK(record.key_name() == "other");
  CHECK(record.expiry_ms == 1'700'000'000'000);
  CHECK(record.last_use_s == 77);
  CHECK(record.value.substr(0, 3) == "abc");
  REQUIRE(read_record(&rest, &read, &record));
  CHECK(record.key_name() == "popular");
  CHECK(record.last_use_s == Record::kNoLastUse);
  CHECK(record.frequency == 200);
  REQUIRE(read_record(&rest, &read, &record));
  CHECK(rest.empty());
  CHECK(record.key_name().empty());
  CHECK(record.from == 12);
}

TEST_CASE("record: arguments of any length have the same bytes, written at once or in two halves") {
  for (size_t length = 0; length < 1100; length++) {
    const std::string value(length, 'v');
    const Bytes argv[] = {"HSET", "key", Bytes(), value};
    const Record record{.flags = Record::kJoined, .db = 9, .has_map_ttl = true, .argv = argv};
    std::string at_once = "earlier", in_halves = at_once;
    append_record(at_once, record);
    end_record(in_halves, begin_record(in_halves, record));
    REQUIRE(at_once == in_halves);
  }
}

TEST_CASE("record: one that is cut or damaged anywhere is refused, or read within its bytes") {
  const Bytes argv[] = {"SET", "key", "value"};
  std::string whole;
  append_record(whole, {.argv = argv});
  std::vector<Bytes> read;
  Record record;
  for (size_t size = 0; size < whole.size(); size++) {
    const std::string cut = whole.substr(0, size);
    Bytes rest = cut;
    CHECK(!read_record(&rest, &read, &record));
  }
  for (size_t at = 0; at < whole.size() * 8; at++) {
    std::string damaged = whole;
    damaged[at / 8] = static_cast<char>(damaged[at / 8] ^ (1 << at % 8));
    Bytes rest = damaged;
    if (!read_record(&rest, &read, &record)) continue;
    for (const Bytes arg : record.argv) CHECK(arg.size() < whole.size());
  }
}

}  // namespace
}  // namespace cobnut
