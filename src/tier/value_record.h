// The form of a value in the file:
//
//   [length of the value, 4 B] [length of the key, 2 B] [value] [key] [zeros up to 16 B]
//
// Only the collector reads the lengths and the key. No value is empty, so a length of zero means
// that the rest of the page is padding. The file does not outlive its process, and has no version.
// Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "tier/stub.h"

namespace cobnut::tier {

struct ValueRecord {
  uint64_t address;
  Bytes key, value;
  size_t bytes = 0;  // in the file
};

uint32_t checksum_of(Bytes value);  // the low half of XXH3

void write_record(char* to, Bytes key, Bytes value);  // Stub::record_bytes() of them

// The records of a segment that begins at `address`. They end where the bytes make no sense. Any
// of them may be damaged: only a stub tells.
std::vector<ValueRecord> parse_segment(Bytes segment, uint64_t address, size_t page_bytes);

}  // namespace cobnut::tier
