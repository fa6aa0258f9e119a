// The constants of the RDB format: type bytes, opcodes, versions and length prefixes. They come
// from the published descriptions of the format, and from what the servers of each version write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cobnut::rdb {

// The first byte of a value. Servers before 7.0 wrote 9 to 14. 8 was never used, and 23 only by
// previews of Redis 7.4.
enum class ValueType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kZset = 3,  // scores as text
  kHash = 4,
  kZset2 = 5,   // scores as binary doubles
  kModule = 7,  // module_fields.h
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kZsetZiplist = 12,
  kHashZiplist = 13,
  kListQuicklist = 14,
  kStreamListpacks = 15,
  kHashListpack = 16,
  kZsetListpack = 17,
  kListQuicklist2 = 18,
  kStreamListpacks2 = 19,
  kSetListpack = 20,
  kStreamListpacks3 = 21,
  kHash2 = 22,                    // Valkey 9.0: a deadline for each field
  kHashMetadata = 24,             // Redis 7.4: a deadline for each field
  kHashListpackEx = 25,           // Redis 7.4: field, value, deadline in a listpack
  kStreamListpacks4 = 26,         // Redis 8.6: a stream with idempotent producers
  kStreamListpacks5 = 27,         // Redis 8.8: pending entries without a consumer
  kHashTemplateListpack = 29,     // Redis 8.10: see hash_templates.h
  kHashTemplateListpackRef = 30,  //
  kHashTemplateArray = 31,        //
  kHashTemplateArrayRef = 32,     //
  // Only Cobnut reads these two. Each member has a deadline in Unix ms, or -1 for none.
  kSetDeadlines = 60,
  kZsetDeadlines = 61,
};

// The default RDB version of a payload. Every server from Redis 7.0 on reads it.
constexpr uint16_t kVersionWritten = 10;
constexpr uint16_t kVersionFieldDeadlines = 12;   // For values that need Redis 7.4 or later.
constexpr uint16_t kVersionExtendedStreams = 14;  // For values that need Redis 8.8 or later.

// Whether this server reads the RDB version. Redis 8.10 has 15, and Valkey uses 80 and 81.
constexpr bool readable_version(uint16_t version) {
  return version <= 15 || version == 80 || version == 81;
}

// The bytes that begin an item of a dump.rdb, other than the value types. This list has every
// opcode from 245 on.
enum class Opcode : uint8_t {
  kHashTemplate = 242,    // Redis 8.10: field names that hashes share
  kSlotInfo = 244,        // Valkey 8: slot, keys, keys with an expiry
  kFunctions = 245,       // a library of functions
  kModuleData = 247,      // data of a module that belong to no key
  kIdle = 248,            // seconds since the last use of the next key
  kFrequency = 249,       // a byte: the LFU counter of the next key
  kAuxiliary = 250,       // name, text: an auxiliary field
  kResizeDatabase = 251,  // keys, keys with an expiry
  kExpiryMs = 252,        // i64: the expiry time of the next key
  kExpirySeconds = 253,   // i32, as older servers wrote it
  kDatabase = 254,        // number of the database of all keys that follow
  kEnd = 255,             // The CRC-64 of all earlier bytes follows, or 0.
};
// Value types that this server does not support.
constexpr uint8_t kTypeOldModule = 6, kTypeArray = 28;
constexpr uint8_t kTypesEnd = 64;  // All value types are below this number.

// ---- Auxiliary fields of Cobnut, which other servers skip

// Says that eviction spares the next key.
constexpr char kNoEvictAux[] = "cobnut-no-evict";
// Says that the expiry time of the next key comes from the TTL of a map. In a payload of MIGRATE,
// the same text follows the value.
constexpr std::string_view kMapTtlAux = "cobnut-map-ttl";
// Fields with this prefix carry the kinds of server_state/side_data.h, except those that are named
// here.
constexpr std::string_view kSideAuxPrefix = "cobnut-";
// Follows the value of a stream, also in a payload of DUMP. It has an i64 for each consumer, which
// is the Unix ms when the consumer last got an entry, or -1 for never. Without this field, a reader
// uses the time when the consumer was last seen.
constexpr char kActiveTimesAux[] = "cobnut-active-times";
// Follows a stream whose producers look unused, although XCFGSET has set their limits.
constexpr char kOwnLimitsAux[] = "cobnut-idmp-limits";

// A file begins with "REDIS" and four digits.
constexpr size_t kFileHeaderBytes = 9;

// A DUMP payload has the value type, the value and a footer. The footer has the version (u16), and
// the CRC-64 of all earlier bytes (u64). Both are little endian.
constexpr size_t kFooterBytes = 10;

// The high bits of its first byte say how a length is encoded.
constexpr uint8_t kLength6 = 0x00;       // 00xxxxxx
constexpr uint8_t kLength14 = 0x40;      // 01xxxxxx + 1 B
constexpr uint8_t kLength32 = 0x80;      // + 4 B, big endian as all lengths
constexpr uint8_t kLength64 = 0x81;      // + 8 B
constexpr uint8_t kSpecial = 0xc0;       // 11xxxxxx: a string in one of these forms
constexpr uint8_t kSpecialInt8 = 0xc0;   // + 1 B
constexpr uint8_t kSpecialInt16 = 0xc1;  // + 2 B, little endian
constexpr uint8_t kSpecialInt32 = 0xc2;  // + 4 B, little endian
constexpr uint8_t kSpecialLzf = 0xc3;    // + length of what follows, length of the text, LZF bytes

// The container of a node of kListQuicklist2.
constexpr uint64_t kNodePlain = 1;   // one element
constexpr uint64_t kNodePacked = 2;  // a listpack

}  // namespace cobnut::rdb
