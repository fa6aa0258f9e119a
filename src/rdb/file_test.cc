#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <sstream>

#include "memory/large.h"
#include "memory/pages.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"
#include "rdb/testing/test_file.h"
#include "rdb/testing/test_packs.h"

namespace cobnut::rdb {
namespace {

std::string content_of(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

struct Directory {
  Directory() { REQUIRE(mkdtemp(name) != nullptr); }
  ~Directory() {
    unlink(path().c_str());
    rmdir(name);  // fails, and shows, if a temporary file was left
  }
  std::string path() const { return std::string(name) + "/dump.rdb"; }
  char name[32] = "/tmp/cobnut_rdb_XXXXXX";
};

struct Keys {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 1000};
  void set(Bytes name, Bytes value, int64_t expiry_ms = kNoExpiry) {
    const Key key(name);
    REQUIRE(keyspace.put(0, key, Found(), string_value(value), expiry_ms, Event::kSet) ==
            WriteResult::kOk);
  }
  KeyRecords records(const FileForm& form) {
    KeyRecords records(form);
    keyspace.reader(0).for_each(
        [&](Bytes key, const Entry& entry) { records.add(key, entry, keyspace, 1000); });
    return records;
  }
};

std::string read_keys(const std::string& bytes) {
  std::string text;
  Keys scratch;
  const auto key = [&](const FileKey& found, Reader& in) {
    Loaded loaded(scratch.keyspace);
    if (!load(in, found.type, Options{}, loaded)) return false;
    text += std::to_string(found.db) + ":" + std::string(found.name) + "=" +
            std::string(loaded.value.bytes) + "@" + std::to_string(found.expiry_ms) + " ";
    return true;
  };
  TestFile file(bytes);
  auto info = read_file(file, key);
  if (!info.ok()) return "error: " + info.error();
  return info->unsupported.keys() == 0 ? text : text + info->unsupported.describe("Skipped");
}

TEST_CASE("file: what is written is read again") {
  const Directory directory;
  Keys keys;
  keys.set("a", "one");
  keys.set("b", "two", 5000);
  for (const FileForm& form : {FileForm{}, FileForm{.summed = false, .uses = true}}) {
    auto file = FileWriter::create(directory.path(), form);
    REQUIRE(file.ok());
    REQUIRE((*file)->add(3, keys.records(form)).ok());
    REQUIRE((*file)->finish().ok());
    REQUIRE((*file)->replace().ok());
    const std::string text = read_keys(content_of(directory.path()));
    CHECK(text.find("3:a=one@-1 ") != std::string::npos);
    CHECK(text.find("3:b=two@5000 ") != std::string::npos);
  }
}

TEST_CASE("file: one that was not finished leaves nothing") {
  const Directory directory;
  {
    auto file = FileWriter::create(directory.path(), {});
    REQUIRE(file.ok());
    Keys keys;
    keys.set("a", "one");
    REQUIRE((*file)->add(0, keys.records({})).ok());
  }
  CHECK(access(directory.path().c_str(), F_OK) != 0);
  CHECK_FALSE(FileWriter::create("/nonexistent/dump.rdb", {}).ok());
}

TEST_CASE("file: one without a name is read while it grows, and its header is final") {
  const Directory directory;
  Keys keys;
  keys.set("a", "one");
  for (const std::string& where : {std::string(directory.name), std::string()}) {
    const FileForm form{.header = "REDIS0012"};
    auto file = FileWriter::create_unnamed(where, form);
    REQUIRE_MESSAGE(file.ok(), file.error());
    REQUIRE((*file)->add(0, keys.records(form)).ok());
    const uint64_t begun = (*file)->written();
    CHECK(begun > 0);
    (*file)->add_aux_field("repl-offset", "12");
    REQUIRE((*file)->finish().ok());
    std::string text((*file)->written(), '\0');
    REQUIRE(pread((*file)->file(), text.data(), text.size(), 0) ==
            static_cast<ssize_t>(text.size()));
    CHECK(text.starts_with("REDIS0012"));
    CHECK(read_keys(text) == "0:a=one@-1 ");
  }
  CHECK_FALSE(FileWriter::create_unnamed("/nonexistent", {}).ok());
}

TEST_CASE("file: what is known of it is told while it is read") {
  std::string text(
      "REDIS0004\xfa\x08used-mem\x04"
      "5000",
      24);
  for (int i = 0; i < 1024; i++) text += std::string("\x00\x01k\x01v", 5);
  text += '\xff';
  size_t bytes = 0;
  uint64_t used_memory = 0;
  const auto key = [](const FileKey&, Reader& in) {
    std::string buffer;
    return in.text(&buffer) == "v";
  };
  const auto progress = [&](const FileInfo& so_far) {
    bytes = so_far.bytes;
    used_memory = so_far.used_memory;
  };
  TestFile file(text);
  CHECK(read_file(file, key, progress).ok());
  CHECK(bytes == text.size() - 1);
  CHECK(used_memory == 5000);
}

TEST_CASE("file: large keys that were read give back their memory, however few they are") {
  constexpr size_t kValue = 1 << 20, kHeldMost = 4 << 20;
  std::string text = "REDIS0004";
  for (int i = 0; i < 16; i++)
    text += std::string("\x00\x01k\x80\x00\x10\x00\x00", 8) + std::string(kValue, 'v');
  text += '\xff';
  TestFile file(text);
  size_t most = 0;
  const auto key = [&](const FileKey&, Reader& in) {
    std::string buffer;
    const Bytes value = in.text(&buffer);
    most = std::max(most, file.held());
    return value.size() == kValue && value.find_first_not_of('v') == Bytes::npos;
  };
  auto info = read_file(file, key);
  REQUIRE_MESSAGE(info.ok(), info.error());
  CHECK(info->keys == 16);
  CHECK(most < kHeldMost + kValue);
}

TEST_CASE("file: damage, and what could not be kept, is told") {
  const Directory directory;
  Keys keys;
  keys.set("a", "a long text that is not compressed");
  auto file = FileWriter::create(directory.path(), {});
  REQUIRE((*file)->add(0, keys.records({})).ok());
  REQUIRE((*file)->finish().ok());
  REQUIRE((*file)->replace().ok());
  const std::string good = content_of(directory.path());
  CHECK(read_keys("HELLO").find("is not an RDB file") != std::string::npos);
  CHECK(read_keys("REDIS0099").find("version 99") != std::string::npos);
  for (size_t i = 9; i < good.size(); i++) {
    std::string bad = good;
    bad[i] = static_cast<char>(bad[i] ^ 1);
    CHECK(read_keys(bad).starts_with("error: "));
    CHECK(read_keys(good.substr(0, i)).starts_with("error: "));
  }
  // Without a sum, of an old server.
  CHECK(read_keys(std::string("REDIS0004\xf5\x01x\xff", 13)).empty());
  CHECK(read_keys(std::string("REDIS0004\xfe\x00\x00\x01k", 14)).find("can't be read") !=
        std::string::npos);
}

TEST_CASE("file: a migration of slots that Valkey 9 has noted is passed over") {
  const std::string move = "\xf3\x04name\x02\x01\x02\x07\x09", end = "\xff" + std::string(8, 0);
  CHECK(read_keys("VALKEY080" + move + end) == read_keys("VALKEY080" + end));
  CHECK(!read_keys("VALKEY080" + end).starts_with("error"));
}

TEST_CASE("file: the auxiliary data of a module are skipped, and the module is named") {
  using namespace std::string_literals;
  const std::string head = "REDIS0004\xf7\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00"s;
  const std::string fields = "\x02\x01\x01\x40\x80\x03"s + std::string(4, 0) + "\x04" +
                             std::string(8, 0) + "\x05\x02xy\x05\xc0\x07\x00"s;
  const std::string rest = "\x00\x01k\x01v\xff"s;
  CHECK(read_keys(head + fields + rest) == "0:k=v@-1 ");
  TestFile file(head + fields + "\xff");
  CHECK(read_file(file, {})->skipped_modules == std::set<std::string>{"vectorset"});
  CHECK(read_keys(head + "\x06\x00"s + rest) == "error: it is damaged or truncated at byte 9");
  for (size_t size = 0; size < fields.size(); size++)
    CHECK(read_keys(head + fields.substr(0, size)).starts_with("error: "));
}

TEST_CASE("file: hashes with the templates of Redis 8.10 become plain hashes") {
  using namespace std::string_literals;
  const auto read = [](const std::string& parts) {
    return read_keys("REDIS0015" + parts + "\xff" + std::string(8, 0));
  };
  const auto packed = [](const std::vector<std::string>& texts) {
    return raw_text(listpack_of(texts));
  };
  const std::string names = "\x02" + raw_text("id") + raw_text("name");
  const std::string values = "\xc0\x2a" + raw_text("Ann"), template_7 = "\xf2\x07" + names;
  const std::string plain = read("\x10\x01k" + packed({"id", "42", "name", "Ann"}));
  REQUIRE((plain.starts_with("0:k=") && plain.ends_with("Ann@-1 ")));
  CHECK(read(template_7 + "\x1e\x01k" + packed({"7", "42", "Ann"})) == plain);
  CHECK(read(template_7 + "\x20\x01k\x07" + values) == plain);
  CHECK(read("\x1d\x01k\x00"s + packed({"id", "name"}) + packed({"9", "42", "Ann"})) == plain);
  CHECK(read("\x1f\x01k\x01" + names + values) == plain);

  for (const std::string& bad : {
           template_7 + "\x20\x01k\x08" + values,                  // an unknown id
           template_7 + "\x1e\x01k" + packed({"x", "42", "Ann"}),  // no id
           template_7 + "\x1e\x01k" + packed({"7", "42"}),         // too few values
           template_7 + "\x1e\x01k" + packed({}),
           "\x1f\x01k\x02" + names + values,        // an unknown form of names
           "\x1f\x01k\x01\x02\x01x\x01x" + values,  // a name twice
           "\x1f\x01k\x01\x00"s,
       }) {
    CHECK(read(bad) == "error: key \"k\" of database 0 can't be read");
  }
  CHECK(read(template_7 + template_7).starts_with("error: it is damaged"));
  CHECK(read("\xf2\x07\x00"s).starts_with("error: it is damaged"));
}

TEST_CASE("file: keys of unsupported types are skipped and counted") {
  using namespace std::string_literals;
  const std::string head = "REDIS0004\xfe\x03", rest = "\x00\x01k\x01v\xff"s;
  // The id of a vector set's type, as redis-server 8.8 writes it.
  const std::string vectors = "\x07\x01v\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00\x02\x07\x05\x01x\x00"s;
  const std::string array = "\x1c\x01z\x02\x01\x09\x00\x03\x01x\x09\x01"s + std::string(8, 7);
  const std::string expiry = "\xfc" + std::string(8, 1);
  CHECK(read_keys(head + vectors + expiry + array + rest) ==
        "3:k=v@-1 array (1), vectorset (1). Skipped. Examples: array \"z\" in database 3, "
        "vectorset \"v\" in database 3");
  for (const std::string& key : {vectors, array}) {
    for (size_t size = 1; size < key.size(); size++)
      CHECK(read_keys(head + key.substr(0, size)).starts_with("error: "));
  }
  const std::string old_json = "\x07\x01j\x81\x45\xe2\x52\x38\xdf\x91\x2c\x01\x00"s;
  CHECK(read_keys(head + old_json + "\xff").starts_with("ReJSON-RL version 1 (1)"));
}

TEST_CASE("file: a value whose end cannot be found is named with its key") {
  const std::string head = "REDIS0004\xfe\x03";
  CHECK(read_keys(head + "\x21\x01k")
            .starts_with("error: key \"k\" of database 3 holds a value of RDB type 33,"));
  CHECK(read_keys(head + "\xf3\x01").find("a part of type 243,") != std::string::npos);
}

}  // namespace
}  // namespace cobnut::rdb
