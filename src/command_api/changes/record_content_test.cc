#include "command_api/changes/record_content.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

Record read(Bytes bytes, std::vector<Bytes>* argv) {
  Record record;
  REQUIRE(read_record(&bytes, argv, &record));
  CHECK(bytes.empty());
  return record;
}

std::string rename_record(uint16_t db, const RenameContent& rename) {
  std::string bytes;
  append_record(bytes, {.kind = Record::Kind::kRename, .db = db, .value = content_of(rename)});
  return bytes;
}

struct Samples {
  Samples() {
    append_part(part,
                {.flags = Record::kMade, .db = 2, .key = "k", .expiry_ms = 9, .last_use_s = 7},
                {.first = 5, .last = UINT64_MAX, .members = "members"});
    append_marks(marks, 3,
                 {.from = 7,
                  .file = 3,
                  .kind = MarksContent::File::kKept,
                  .shards_log2 = 4,
                  .shard = 15,
                  .count = 9,
                  .counts = Bytes("\1\1", 2),
                  .used = Bytes("\0\1", 2)});
    const Bytes of_store("\2\143\0\0\0\0\0\0\0\3map\3key", 17);  // what 2, number 99
    append_record(store, {.kind = Record::Kind::kStore, .key_index = 0, .value = of_store});
    append_clear(clear, 4, {.prefix = "a:", .longer = {"a:b:", ""}});
    rename = rename_record(5, {RenameContent::Command::kRenamenx, 5, "old", ""});
  }
  std::string checkpoint =
      record_of({.id = "0123456789abcdef0123456789abcdef01234567", .offset = -5, .db = 1});
  std::string part, marks, store, clear, rename;
};

TEST_CASE("record content: each kind comes back as it was written") {
  const Samples samples;
  std::vector<Bytes> argv;
  const auto checkpoint = checkpoint_in(read(samples.checkpoint, &argv));
  REQUIRE(checkpoint);
  CHECK(checkpoint->id == "0123456789abcdef0123456789abcdef01234567");
  CHECK(checkpoint->offset == -5);
  CHECK(checkpoint->db == 1);
  const Record part = read(samples.part, &argv);
  CHECK(part.has_key());
  CHECK(part.key_name() == "k");
  CHECK(part.expiry_ms == 9);
  CHECK(part.last_use_s == 7);
  CHECK(part_in(part)->first == 5);
  CHECK(part_in(part)->last == UINT64_MAX);
  CHECK(part_in(part)->members.starts_with("members"));
  const Record marks = read(samples.marks, &argv);
  CHECK_FALSE(marks.has_key());
  CHECK(marks.db == 3);
  CHECK(marks_in(marks)->file == 3);
  CHECK(marks_in(marks)->kind == MarksContent::File::kKept);
  CHECK(marks_in(marks)->shard == 15);
  for (uint32_t i = 0; i < 9; i++) {
    CHECK(marks_in(marks)->counts_at(i) == (i % 8 == 0));
    CHECK(marks_in(marks)->used_at(i) == (i == 8));
  }
  const Record store = read(samples.store, &argv);
  CHECK(store_in(store)->number == 99);
  CHECK(store_in(store)->map == "map");
  CHECK(store_in(store)->key == "key");
  const Record clear = read(samples.clear, &argv);
  CHECK(clear.db == 4);
  CHECK(clear_in(clear)->prefix == "a:");
  CHECK(clear_in(clear)->longer == std::vector<Bytes>{"a:b:", ""});
  const Record rename = read(samples.rename, &argv);
  CHECK_FALSE(rename.has_key());
  CHECK(rename.db == 5);
  CHECK(rename_in(rename)->command_name() == "RENAMENX");
  CHECK(rename_in(rename)->to_db == 5);
  CHECK(rename_in(rename)->from == "old");
  CHECK(rename_in(rename)->to.empty());
  CHECK_FALSE(checkpoint_in(clear));
  CHECK_FALSE(clear_in(store));
}

TEST_CASE("record content: a rename that no command can make is refused") {
  using enum RenameContent::Command;
  const auto is_read = [](const RenameContent& rename) {
    const std::string bytes = rename_record(1, rename);
    Bytes rest = bytes;
    std::vector<Bytes> argv;
    Record record;
    return read_record(&rest, &argv, &record);
  };
  CHECK(is_read({kRename, 1, "a", "b"}));
  CHECK(is_read({kMove, 2, "a", "a"}));
  CHECK_FALSE(is_read({kRename, 1, "a", "a"}));
  CHECK_FALSE(is_read({kRename, 2, "a", "b"}));
  CHECK_FALSE(is_read({kMove, 1, "a", "a"}));
  CHECK_FALSE(is_read({kMove, 2, "a", "b"}));
  CHECK_FALSE(is_read({RenameContent::Command{4}, 1, "a", "b"}));
}

TEST_CASE("record content: one that is damaged anywhere is refused, or read within its bytes") {
  const Samples samples;
  std::vector<Bytes> argv;
  Record record;
  for (const std::string& whole : {samples.checkpoint, samples.part, samples.marks, samples.store,
                                   samples.clear, samples.rename}) {
    for (size_t at = 0; at < whole.size() * 8; at++) {
      std::string damaged = whole;
      damaged[at / 8] = static_cast<char>(damaged[at / 8] ^ (1 << at % 8));
      Bytes rest = damaged;
      if (!read_record(&rest, &argv, &record)) continue;
      if (const auto marks = marks_in(record)) {
        CHECK(marks->counts.size() == (marks->count + 7) / 8);
        CHECK(marks->used.size() == marks->counts.size());
      }
    }
  }
}

}  // namespace
}  // namespace cobnut
