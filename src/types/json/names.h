// A table of the member names that many documents share. A document stores such a name as a
// two-byte number.
//
// The table is global and only grows, so readers take no lock. Its numbers differ from run to run,
// so they are never written to a file, a log record or a digest. A name is added only after one
// thread has seen it in 64 keys. Otherwise names that are data, such as ids, would fill the table
// permanently.
//
// Any thread may use it. Cost: 40 bytes per name, and 40 KiB for each thread that packs documents.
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
  char printed[kSharedNameBytesMax + 7];  // the name in quotes, followed by a colon
  uint8_t size;                           // length of the name without the quotes and the colon

  Bytes text() const { return {printed + 1, size}; }
};
extern SharedName shared_names[kSharedNamesMax];  // indexed by NameNumber

inline uint64_t hash_of_name(Bytes name) { return key_hash(name); }

// Records that `key` has a member with this name. Returns the name's number, or kNotShared if the
// name is not in the table.
NameNumber share_name(Bytes name, uint64_t hash, Position key);

// Settings for writing the member names of one key's document.
struct Naming {
  bool shares = false;  // value of the option json-shared-names
  Position key = 0;
};

}  // namespace cobnut::json
