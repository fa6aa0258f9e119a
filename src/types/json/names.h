// The member names that many documents share. A document holds two bytes in place of such a name.
//
// The table belongs to the process and only grows, so readers take no lock. Its numbers differ from
// run to run, and reach no file, record or digest. A name enters only after one thread has seen it
// in 64 keys: names that are data, such as ids, would otherwise fill the table for good.
//
// Any thread. Cost: 40 bytes a name, and 40 KiB for each thread that packs documents.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/hash.h"

namespace cobnut::json {

using NameNumber = uint16_t;
constexpr size_t kSharedNamesMax = 1 << 14;
constexpr size_t kSharedNameBytesMax = 32;
constexpr NameNumber kNotShared = UINT16_MAX;

struct SharedName {
  char printed[kSharedNameBytesMax + 7];  // in quotes, and with a colon after them
  uint8_t size;                           // without those three

  Bytes text() const { return {printed + 1, size}; }
};
extern SharedName shared_names[kSharedNamesMax];  // by number

inline uint64_t hash_of_name(Bytes name) { return key_hash(name); }

// Notes that the key has a member of this name. Returns its number, or kNotShared.
NameNumber share_name(Bytes name, uint64_t hash, Position key);

// How the names of one key are stored.
struct Naming {
  bool shares = false;  // json-shared-names
  Position key = 0;
};

}  // namespace cobnut::json
