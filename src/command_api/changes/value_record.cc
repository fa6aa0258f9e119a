#include "command_api/changes/value_record.h"

#include "base/assert.h"
#include "rdb/codec.h"
#include "rdb/key_records.h"

namespace cobnut {

Record record_of_key(const Keyspace& home, int64_t now_ms, int db, Bytes key, const Entry& entry) {
  const AccessHistory use = rdb::use_of(home, entry);
  const bool counted = use.frequency >= 0;
  return {.kind = Record::Kind::kValue,
          .flags = static_cast<uint8_t>(Record::kMade | (entry.is_sticky() ? Record::kStays : 0)),
          .db = static_cast<uint16_t>(db),
          .has_map_ttl = entry.has_map_ttl(),
          .key = key,
          .expiry_ms = entry.expiry_ms(),
          .last_use_s = counted ? Record::kNoLastUse
                                : static_cast<uint32_t>(now_ms / 1000 - use.idle_seconds),
          .frequency = static_cast<uint8_t>(counted ? use.frequency : 0)};
}

void append_value_record(std::string& to, const Record& record, const Entry& entry) {
  ASSERT(record.kind == Record::Kind::kValue && record.value.empty());
  const size_t begin = begin_record(to, record);
  rdb::append_value_body(to, entry);
  end_record(to, begin);
}

}  // namespace cobnut
