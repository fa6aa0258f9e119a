// The numbers of the RDB format: what a serialized value begins with, and versions. Source: the
// published descriptions of the format and what the servers of each version write.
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
  kHashMetadata = 24,             // Redis 7.4: the same
  kHashListpackEx = 25,           // Redis 7.4: field, value, deadline in a listpack
  kStreamListpacks4 = 26,         // Redis 8.6: producers whose entries are added once
  kStreamListpacks5 = 27,         // Redis 8.8: pending entries without a consumer
  kHashTemplateListpack = 29,     // Redis 8.10: see hash_templates.h
  kHashTemplateListpackRef = 30,  //
  kHashTemplateArray = 31,        //
  kHashTemplateArrayRef = 32,     //
  // Ours, which no other server reads: members with their deadlines (Unix ms, -1: none).
  kSetDeadlines = 60,
  kZsetDeadlines = 61,
};

// Every server from Redis 7.0 on reads this one.
constexpr uint16_t kVersionWritten = 10;
constexpr uint16_t kVersionFieldDeadlines = 12;   // where only Redis 7.4 can read the value
constexpr uint16_t kVersionExtendedStreams = 14;  // where only Redis 8.8 can

// Redis's numbers up to 8.10, then Valkey's own.
constexpr bool readable_version(uint16_t version) {
  return version <= 15 || version == 80 || version == 81;
}

// What stands before a key in a dump.rdb, besides the types of values. All of it is known from 245
// on.
enum class Opcode : uint8_t {
  kHashTemplate = 242,    // Redis 8.10: field names that hashes share
  kSlotInfo = 244,        // Valkey 8: slot, keys, keys with an expiry
  kFunctions = 245,       // a library of functions
  kModuleData = 247,      // of no key
  kIdle = 248,            // seconds since the last use of the next key
  kFrequency = 249,       // a byte: the LFU counter of the next key
  kAuxiliary = 250,       // name, text: an auxiliary field
  kResizeDatabase = 251,  // keys, keys with an expiry
  kExpiryMs = 252,        // i64, of the next key
  kExpirySeconds = 253,   // i32, as older servers wrote it
  kDatabase = 254,        // number of the database of all keys that follow
  kEnd = 255,             // then the CRC-64 of all before it, or 0
};
// Values that this server has no place for.
constexpr uint8_t kTypeOldModule = 6, kTypeArray = 28;
constexpr uint8_t kTypesEnd = 64;  // larger numbers stand for other parts of a file

// Auxiliary fields that other servers skip. This one belongs to the next key: eviction spares it.
constexpr char kNoEvictAux[] = "cobnut-no-evict";
// So does this one: its expiry is the TTL of a map. In a payload of MIGRATE, the same text follows
// the value.
constexpr std::string_view kMapTtlAux = "cobnut-map-ttl";
// Fields with this prefix carry the kinds of server_state/side_data.h, except those that are named
// here.
constexpr std::string_view kSideAuxPrefix = "cobnut-";
// This one follows the value of a stream, also in a payload of DUMP: i64 for each consumer, when it
// last got an entry (Unix ms, -1: never). Without it, that is when the consumer was last seen.
constexpr char kActiveTimesAux[] = "cobnut-active-times";
// This one follows a stream whose producers look unused, although XCFGSET has set their limits.
constexpr char kOwnLimitsAux[] = "cobnut-idmp-limits";

// "REDIS" and four digits.
constexpr size_t kFileHeaderBytes = 9;

// A DUMP payload: value type, value, then
constexpr size_t kFooterBytes = 10;  // version u16 LE, CRC-64 of all before it u64 LE

// A length, by the high bits of its first byte.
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
