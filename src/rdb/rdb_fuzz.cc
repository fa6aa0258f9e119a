// Untrusted values either are refused or become values like all others: what is loaded can be
// stored and dumped, and its dump gives the same again.
#include <bit>
#include <cstring>
#include <random>
#include <string>

#include "base/assert.h"
#include "keyspace/testing/test_blocks.h"
#include "keyspace/values/collection.h"
#include "memory/pages.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/digest.h"
#include "rdb/skip.h"
#include "rdb/testing/test_file.h"
#include "rdb/testing/test_packs.h"
#include "rdb/testing/test_streams.h"

using namespace cobnut;
using namespace cobnut::rdb;

namespace {

struct Shard {
  PagePool pages;
  Keyspace keyspace{
      0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), 1'700'000'000'000};
};

// Stores what was loaded under this name; its dump.
std::string store(Shard& shard, Bytes name, Loaded& loaded) {
  const Key key(name);
  ASSERT(shard.keyspace.put(0, key, shard.keyspace.peek(0, key), loaded.value, kNoExpiry,
                            Event::kRestore) == WriteResult::kOk);
  loaded.stored();
  const Found found = shard.keyspace.peek(0, key);
  return dump(*found.entry, shard.keyspace.now_ms()).value_or(std::string());
}

std::string digest_of(Shard& shard, Bytes name) {
  const Found found = shard.keyspace.peek(0, Key(name));
  return value_digest(*found.entry, shard.keyspace.now_ms()).hex();
}

bool check_load(Shard& shard, Bytes body) {
  const Options options;
  const AllBlocksCompressed forced;
  Loaded loaded(shard.keyspace);
  loaded.plain_depths = {.list = 1, .stream = 1};  // `again` stays plain, and must be equal
  if (!load(body, options, loaded)) return false;
  const std::string payload = store(shard, "first", loaded);
  if (!payload.empty()) {  // else all of its members have expired
    const std::optional<Bytes> again_body = checked_payload(payload);
    ASSERT(again_body);
    Loaded again(shard.keyspace);
    ASSERT(load(*again_body, options, again));
    store(shard, "again", again);
    // Not the same bytes: sets and hashes are written in an order of their own, and what was loaded
    // in an old form may be written in a newer one.
    ASSERT(digest_of(shard, "again") == digest_of(shard, "first"));
  }
  for (const Bytes name : {"first", "again"}) {
    const Key key(name);
    const Found found = shard.keyspace.peek(0, key);
    if (found) shard.keyspace.remove(0, key, found, Event::kDel);
  }
  while (shard.keyspace.heap().free_step()) {
  }
  ASSERT_EQ(shard.keyspace.heap().used_bytes(), size_t{0});
  return true;
}

// A value that loads ends where its last item is skipped.
void check_items(Shard& shard, Bytes body) {
  Reader skipping(body);
  const uint8_t type = skipping.byte();
  Reader loading = skipping;
  if (!skip_to_item_count(skipping, type)) return;
  for (size_t count = skipping.count(1); count > 0 && !skipping.failed(); count--)
    skip_item(skipping, type);
  Loaded loaded(shard.keyspace);
  if (load(loading, type, Options(), loaded)) ASSERT_EQ(skipping.left(), loading.left());
}

constexpr char kTemplateId = 1;

// As a part of a file without a sum, after a hash template with two names.
void check_file(Shard& shard, const std::string& part) {
  TestFile file(std::string("REDIS0004\xf2") + kTemplateId + "\x02\x01x\x01y" + part + '\xff');
  const auto key = [&](const FileKey& file_key, Reader& in) {
    Loaded loaded(shard.keyspace);
    return load(in, file_key.type, Options(), loaded) || loaded.empty;
  };
  static_cast<void>(read_file(file, key).ok());
  while (shard.keyspace.heap().free_step()) {
  }
}

std::string length(size_t value) {
  return static_cast<char>(kLength32) + little_endian(std::byteswap(static_cast<uint32_t>(value)));
}

// A whole value whose elements are pieces of the input.
std::string whole_value(ValueType type, const std::string& input) {
  std::vector<std::string> texts;
  for (size_t at = 0; at < input.size() && texts.size() < 64;) {
    const size_t bytes = static_cast<unsigned char>(input[at]) % 24;
    texts.push_back(input.substr(at + 1, bytes));
    at += 1 + bytes;
  }
  if (texts.size() % 2 == 1) texts.emplace_back("7");
  const std::string head(1, static_cast<char>(type));
  Ziplist ziplist;
  for (const std::string& text : texts) ziplist.add(text);
  std::vector<std::pair<std::string, std::string>> pairs;
  for (size_t i = 0; i + 1 < texts.size(); i += 2) pairs.emplace_back(texts[i], texts[i + 1]);
  std::vector<int32_t> integers;
  int32_t integer = -100;
  for (const char byte : input) integers.push_back(integer += 1 + static_cast<unsigned char>(byte));
  std::string body;
  switch (type) {
    case ValueType::kString:
      return head + raw_text(input);
    case ValueType::kList:
    case ValueType::kSet:
      for (const std::string& text : texts) body += raw_text(text);
      return head + length(texts.size()) + body;
    case ValueType::kHash:
      for (const std::string& text : texts) body += raw_text(text);
      return head + length(texts.size() / 2) + body;
    case ValueType::kZset:
      for (const auto& [member, score] : pairs)
        body += raw_text(member) +
                "\x03"
                "1.5";
      return head + length(pairs.size()) + body;
    case ValueType::kZset2:
      for (const auto& [member, score] : pairs)
        body += raw_text(member) + little_endian(static_cast<double>(score.size()));
      return head + length(pairs.size()) + body;
    case ValueType::kHashZipmap:
      return head + raw_text(zipmap_of(pairs));
    case ValueType::kSetIntset:
      return head + raw_text(intset_of(integers));
    case ValueType::kListZiplist:
    case ValueType::kZsetZiplist:
    case ValueType::kHashZiplist:
      return head + raw_text(ziplist.bytes());
    case ValueType::kListQuicklist:
      return head + length(2) + raw_text(ziplist.bytes()) + raw_text(ziplist.bytes());
    case ValueType::kListQuicklist2:
      return head + length(2) + length(kNodePacked) + raw_text(listpack_of(texts)) +
             length(kNodePlain) + raw_text(input);
    case ValueType::kHashTemplateListpack:
      return head + length(0) + raw_text(listpack_of({"a", "7"})) +
             raw_text(listpack_of({"0", input, "b"}));
    case ValueType::kHashTemplateArray:
      for (const std::string& text : texts) body += raw_text(text);
      return head + length(1) + length(texts.size() / 2) + body;
    case ValueType::kHashTemplateListpackRef:
      return head + raw_text(listpack_of({std::to_string(kTemplateId), input, "b"}));
    case ValueType::kHashTemplateArrayRef:
      return head + length(kTemplateId) + raw_text(input) + raw_text("b");
    case ValueType::kStreamListpacks4:
    case ValueType::kStreamListpacks5: {
      const bool older = type == ValueType::kStreamListpacks4;
      return std::string(*checked_payload(older ? kStreamOfRedis86 : kStreamOfRedis88));
    }
    default:
      return head + raw_text(listpack_of(texts));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static Shard shard;
  if (size == 0) return 0;
  const std::string input(reinterpret_cast<const char*>(data), size);
  std::minstd_rand random(data[0] + 1u);
  check_load(shard, input);
  const auto type = static_cast<ValueType>(data[0] % 33);
  check_load(shard, static_cast<char>(type) + input.substr(1));
  check_load(shard, static_cast<char>(type) + raw_text(input.substr(1)));
  const std::string whole = whole_value(type, input.substr(1));
  check_items(shard, whole);
  check_load(shard, whole);
  for (int i = 0; i < 4; i++) {
    std::string damaged = whole;
    damaged[random() % damaged.size()] = static_cast<char>(data[random() % size]);
    if (i % 2) damaged.resize(random() % damaged.size());
    check_items(shard, damaged);
    check_load(shard, damaged);
    if (!damaged.empty()) check_file(shard, damaged.substr(0, 1) + "\x01k" + damaged.substr(1));
  }
  check_file(shard, input);
  for (const uint8_t unsupported : {kTypeArray, static_cast<uint8_t>(ValueType::kModule)})
    check_file(shard, static_cast<char>(unsupported) + ("\x01k" + input));
  for (const Opcode opcode : {Opcode::kModuleData, Opcode::kHashTemplate})
    check_file(shard, static_cast<char>(opcode) + input);
  if (checked_payload(input)) {
    uint64_t checksum = 0;
    memcpy(&checksum, input.data() + size - sizeof(checksum), sizeof(checksum));
    ASSERT_EQ(crc64(0, Bytes(input).substr(0, size - sizeof(checksum))), checksum);
  }
  return 0;
}
