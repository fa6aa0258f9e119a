// The types of values and their encodings, with one row for each. src/NEW_TYPE.md says how to add
// one. An entry stores both in one byte. No file or message holds these numbers.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "keyspace/mutation.h"

namespace cobnut {

enum class Type : uint8_t {
  kString,
  kList,
  kSet,
  kZset,
  kHash,
  kStream,
  kJson,
  kBloom,
  kSuggestions,
  kEnd
};

// Redis and Valkey have these types as modules.
constexpr bool is_module_type(Type type) { return type == Type::kJson || type == Type::kBloom; }

struct TypeRow {
  Type type;
  Bytes name;              // The name in TYPE and in SCAN TYPE.
  Bytes acl_category;      // The ACL category of the type's commands.
  uint32_t digest_number;  // Redis mixes it into DEBUG DIGEST. All module types share 5.
  // The notification for expired members. kNone means that members of this type have no TTL.
  Event members_expired = Event::kNone;
};
inline constexpr TypeRow kTypeRows[] = {
    {Type::kString, "string", "string", 0},
    {Type::kList, "list", "list", 1},
    {Type::kSet, "set", "set", 2, Event::kSexpired},
    {Type::kZset, "zset", "sortedset", 3, Event::kZexpired},
    {Type::kHash, "hash", "hash", 4, Event::kHexpired},
    {Type::kStream, "stream", "stream", 6},
    {Type::kJson, "ReJSON-RL", "json", 5},
    {Type::kBloom, "MBbloom--", "bloom", 5},
    {Type::kSuggestions, "trietype0", "search", 5},
};

// The answer to OBJECT ENCODING. It is stored, since it does not follow from the value: APPEND
// makes a short string `raw` on Redis. Only a large list knows its own (types/list/list.h).
enum class Encoding : uint8_t {
  // The order of the first four matters. One bit test of an entry finds kCold and kCompressed. One
  // comparison finds the first three, which EntryStore counts, and another all four.
  kCold,        // A stub whose value is in the tier. OBJECT shows Entry::hot_encoding().
  kCompressed,  // A raw string that is stored compressed.
  kPackedHash,  // A small hash. Its header says whether OBJECT shows "hashtable" instead.
  kInt,
  kEmbstr,
  kRaw,
  kListpack,
  kHashtable,
  kIntset,
  kQuicklist,
  kSkiplist,
  kStream,
  kModule,  // All module types have this encoding, because kRaw is only for strings.
  kEnd,
};

struct EncodingRow {
  Encoding encoding;
  Bytes name;
};
inline constexpr EncodingRow kEncodingRows[] = {
    {Encoding::kCold, "cold"},           {Encoding::kCompressed, "raw"},
    {Encoding::kPackedHash, "listpack"}, {Encoding::kInt, "int"},
    {Encoding::kEmbstr, "embstr"},       {Encoding::kRaw, "raw"},
    {Encoding::kListpack, "listpack"},   {Encoding::kHashtable, "hashtable"},
    {Encoding::kIntset, "intset"},       {Encoding::kQuicklist, "quicklist"},
    {Encoding::kSkiplist, "skiplist"},   {Encoding::kStream, "stream"},
    {Encoding::kModule, "raw"},
};

constexpr size_t kTypeCount = static_cast<size_t>(Type::kEnd);
constexpr size_t kEncodingCount = static_cast<size_t>(Encoding::kEnd);
static_assert(kTypeCount <= 16 && kEncodingCount <= 16, "an entry has 4 bits for each");

constexpr const TypeRow& row_of(Type type) { return kTypeRows[static_cast<size_t>(type)]; }
constexpr Bytes type_name(Type type) { return row_of(type).name; }
constexpr Bytes encoding_name(Encoding encoding) {
  return kEncodingRows[static_cast<size_t>(encoding)].name;
}

consteval bool each_type_has_its_row() {
  size_t next = 0;
  for (const TypeRow& row : kTypeRows) {
    const bool has_number = row.digest_number != 0 || row.type == Type::kString;
    if (static_cast<size_t>(row.type) != next++ || row.name.empty() || !has_number) return false;
  }
  return next == kTypeCount;
}
static_assert(each_type_has_its_row(), "each Type needs a whole row, in the order of the enum");

consteval bool each_encoding_has_its_row() {
  size_t next = 0;
  for (const EncodingRow& row : kEncodingRows) {
    if (static_cast<size_t>(row.encoding) != next++ || row.name.empty()) return false;
  }
  return next == kEncodingCount;
}
static_assert(each_encoding_has_its_row(), "each Encoding needs a row, in the order of the enum");

}  // namespace cobnut
