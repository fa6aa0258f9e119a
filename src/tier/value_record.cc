#include "tier/value_record.h"

#include <algorithm>
#include <cstring>

#include "base/xxh3.h"
#include "tier/geometry.h"

namespace cobnut::tier {

uint32_t checksum_of(Bytes value) {
  return static_cast<uint32_t>(XXH3_64bits(value.data(), value.size()));
}

void write_record(char* to, Bytes key, Bytes value) {
  const Stub sizes{.value_bytes = static_cast<uint32_t>(value.size()),
                   .key_bytes = static_cast<uint16_t>(key.size())};
  memcpy(to, &sizes.value_bytes, sizeof sizes.value_bytes);
  memcpy(to + sizeof sizes.value_bytes, &sizes.key_bytes, sizeof sizes.key_bytes);
  char* const key_at = std::copy(value.begin(), value.end(), to + kRecordHeaderBytes);
  std::fill(std::copy(key.begin(), key.end(), key_at), to + sizes.record_bytes(), 0);
}

std::vector<ValueRecord> parse_segment(Bytes segment, uint64_t address, size_t page_bytes) {
  std::vector<ValueRecord> records;
  for (size_t at = 0; at + kRecordHeaderBytes <= segment.size();) {
    Stub sizes;
    memcpy(&sizes.value_bytes, &segment[at], sizeof sizes.value_bytes);
    memcpy(&sizes.key_bytes, &segment[at + sizeof sizes.value_bytes], sizeof sizes.key_bytes);
    if (sizes.value_bytes == 0) {
      at = round_up_to(page_bytes, at + 1);
      continue;
    }
    if (sizes.key_bytes > kKeyBytesMax || sizes.record_bytes() > segment.size() - at) break;
    const size_t value_at = at + kRecordHeaderBytes;
    records.push_back({.address = address + at,
                       .key = segment.substr(value_at + sizes.value_bytes, sizes.key_bytes),
                       .value = segment.substr(value_at, sizes.value_bytes),
                       .bytes = sizes.record_bytes()});
    at += sizes.record_bytes();
  }
  return records;
}

}  // namespace cobnut::tier
