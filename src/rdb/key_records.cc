#include "rdb/key_records.h"

#include "rdb/codec.h"

namespace cobnut::rdb {

AccessHistory use_of(const Keyspace& keyspace, const Entry& entry) {
  if (!keyspace.counts_uses(entry))
    return {.idle_seconds = entry.idle_seconds(keyspace.clock_ms())};
  return {.frequency = static_cast<int>(keyspace.frequency(entry))};
}

void KeyRecords::add(Bytes key, const Entry& entry, const Keyspace& home, int64_t now_ms) {
  add(key, entry, uses_ ? use_of(home, entry) : AccessHistory(), now_ms);
}

void KeyRecords::add(Bytes key, const Entry& entry, const AccessHistory& use, int64_t now_ms) {
  const size_t begin = size();
  begin_key(key, entry, use);
  if (codec_of(entry.type()).save(out_, entry, now_ms)) {
    keys_++;
  } else {
    out_.cut(begin);
  }
}

// Writes all that precedes the type of the value.
void KeyRecords::begin_key(Bytes key, const Entry& entry, const AccessHistory& use) {
  if (entry.is_sticky()) out_.aux_field(kNoEvictAux, "yes");
  if (entry.has_map_ttl()) out_.aux_field(kMapTtlAux, "yes");
  if (entry.has_expiry()) {
    out_.fixed(Opcode::kExpiryMs);
    out_.fixed(entry.expiry_ms());
  }
  if (uses_) {
    if (use.frequency >= 0) {
      out_.fixed(Opcode::kFrequency);
      out_.fixed(static_cast<uint8_t>(use.frequency));
    } else {
      out_.fixed(Opcode::kIdle);
      out_.length(static_cast<uint64_t>(use.idle_seconds));
    }
  }
  out_.name_of_next(key);
}

void KeyRecords::write_to(Writer& out) const {
  const Bytes bytes = out_.written();
  size_t at = 0;
  for (const Writer::Left& left : out_.left()) {
    out.raw(bytes.substr(at, left.at - at));
    out.text(bytes.substr(left.at, left.bytes));
    at = left.at + left.bytes;
  }
  out.raw(bytes.substr(at));
}

}  // namespace cobnut::rdb
