// The first bytes of a record (record.h), for a reader that passes over most records.
#pragma once

#include <cstddef>
#include <cstdint>

#include "command_api/changes/record.h"

namespace cobnut {

struct RecordHead {
  static constexpr size_t kBytes = 8;
  uint64_t bytes;  // the size of the whole record
  Record::Kind kind;
  bool is_joined;
  uint8_t key_index;
};

inline RecordHead head_of_record(const char* record) {
  const auto kind_and_flags = load_as<uint8_t>(record + 4);
  return {.bytes = uint64_t{load_as<uint32_t>(record)} * 8,
          .kind = static_cast<Record::Kind>(kind_and_flags & 0xf),
          .is_joined = (kind_and_flags >> 4 & Record::kJoined) != 0,
          .key_index = load_as<uint8_t>(record + 5)};
}

}  // namespace cobnut
