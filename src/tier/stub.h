// What stays in memory of a cold value: where its record is, and how to tell that a read is right.
// README.md has the rules T1 to T8. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"

namespace cobnut::tier {

constexpr size_t kRecordAlignment = 16;   // bytes; the unit of an address in a packed stub
constexpr size_t kRecordHeaderBytes = 6;  // value_record.h
constexpr uint64_t kFileBytesMax = uint64_t{kRecordAlignment} << 40;  // 16 TiB

constexpr uint64_t round_up_to(uint64_t unit, uint64_t bytes) {  // `unit` is a power of two
  return (bytes + unit - 1) & ~(unit - 1);
}

struct Stub {
  uint64_t address = 0;  // offset of the record in the file
  uint32_t value_bytes = 0;
  uint32_t checksum = 0;   // checksum of the value
  uint16_t key_bytes = 0;  // not packed, since the entry has the key
  uint8_t round = 0;       // round of the value's last read (keyspace/cold/cold_values.h)
  bool is_embstr = false;  // only DEBUG TIER demotes such short strings

  size_t record_bytes() const {
    return round_up_to(kRecordAlignment, kRecordHeaderBytes + value_bytes + key_bytes);
  }

  // [address 40 bits] [value_bytes 23] [is_embstr 1] [checksum 32] [round 8]
  using Packed = std::array<char, 13>;
  Packed pack() const {
    const uint64_t word =
        address / kRecordAlignment | uint64_t{value_bytes} << 40 | uint64_t{is_embstr} << 63;
    Packed packed;
    memcpy(&packed[0], &word, sizeof word);
    memcpy(&packed[8], &checksum, sizeof checksum);
    packed[12] = static_cast<char>(round);
    return packed;
  }
  static Stub unpack(const char* packed, size_t key_bytes) {
    const auto word = load_as<uint64_t>(packed);
    return {.address = word * kRecordAlignment % kFileBytesMax,
            .value_bytes = static_cast<uint32_t>(word << 1 >> 41),
            .checksum = load_as<uint32_t>(packed + 8),
            .key_bytes = static_cast<uint16_t>(key_bytes),
            .round = static_cast<uint8_t>(packed[12]),
            .is_embstr = (word >> 63) != 0};
  }
};

// Why a value could not be read.
enum class Fault : uint8_t {
  kNone,
  kDamaged,   // the value is lost (read_errors.h)
  kFailed,    // two reads have failed. The value may come back
  kTimeout,   // the disk does not answer. The value may come back
  kNoMemory,  // for the value
  kGone,      // no stub names the record any more, so no reader of a key sees this
};

Bytes error_of(Fault fault);  // the reply to a client. REQUIRES: there is a fault

}  // namespace cobnut::tier
