#include "keyspace/values/entry.h"

#include <algorithm>

#include "base/assert.h"
#include "base/numbers.h"
#include "compression/dictionary.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/hashes/packed_hash.h"
#include "keyspace/values/collection.h"

namespace cobnut {

ExternalBlock Entry::outside_at(size_t offset) const {
  ExternalBlock outside;
  memcpy(&outside, raw() + offset, sizeof(outside));
  return outside;
}

Bytes Entry::long_key() const {
  if (flags() & kLargeKey) {
    const ExternalBlock outside = outside_at(key_offset());
    return {outside.block, outside.bytes};
  }
  return {raw() + key_offset(), key_stored_bytes()};
}

size_t Entry::long_key_stored_bytes() const {
  if (flags() & kLargeKey) return sizeof(ExternalBlock);
  uint16_t rest;
  memcpy(&rest, raw() + sizeof(Entry), sizeof(rest));
  return key_length_byte() | static_cast<size_t>(rest) << 8;
}

size_t Entry::long_value_length() const {
  uint32_t rest = 0;
  memcpy(&rest, raw() + sizeof(Entry) + (flags() & kWideKey ? 2 : 0),
         flags() & kValueLength2 ? 1 : 3);
  return value_length_byte() | static_cast<size_t>(rest) << 8;
}

int64_t Entry::expiry_ms() const {
  if (!has_expiry()) return kNoExpiry;
  const size_t bytes = flags() & kExpiry6 ? 6 : 8;
  int64_t expiry = 0;
  memcpy(&expiry, raw() + key_offset() - bytes, bytes);
  return expiry;
}

int64_t Entry::next_deadline_ms() const {
  const int64_t own = has_expiry() ? expiry_ms() : INT64_MAX;
  return flags() & kMembersExpire ? std::min(own, next_member_deadline_ms()) : own;
}

int64_t Entry::next_member_deadline_ms() const {
  if (encoding() == Encoding::kPackedHash) return PackedHash(stored().data()).next_expiry_ms();
  return collection() == nullptr ? INT64_MAX : collection()->next_expiry_ms();
}

int64_t Entry::integer() const {
  DEBUG_ASSERT(encoding() == Encoding::kInt);
  int64_t value;
  memcpy(&value, raw() + value_offset(), sizeof(value));
  return value;
}

tier::Stub Entry::stub() const {
  ASSERT(is_cold());
  return tier::Stub::unpack(raw() + value_offset(), key_stored_bytes());
}

Encoding Entry::hot_encoding() const {
  if (!is_cold()) return encoding();
  if (type() == Type::kString) return stub().is_embstr ? Encoding::kEmbstr : Encoding::kRaw;
  return type() == Type::kHash ? Encoding::kPackedHash : Encoding::kModule;
}

size_t Entry::plain_size() const {
  if (is_cold()) return stub().value_bytes;
  return is_compressed() ? compression::plain_size(stored()) : value_length();
}

size_t Entry::expanded_size() const {
  const Layout* const layout = is_packed_hash() ? layout_table[hash_header().layout] : nullptr;
  if (layout == nullptr) return plain_size();
  return plain_size() + hash_header().fields * layout->saved_bytes_per_field();
}

PackedHashHeader Entry::hash_header() const {
  DEBUG_ASSERT(is_packed_hash());
  return PackedHashHeader::at(is_cold() ? raw() + value_offset() + sizeof(tier::Stub::Packed)
                                        : stored().data());
}

Bytes Entry::text(TextBuffer& buffer) const {
  if (stores_text()) return stored();
  if (encoding() == Encoding::kInt) {
    char* const digits = buffer.room_for(kIntTextMax);
    return {digits, format_int(integer(), digits)};
  }
  ASSERT(!is_cold());
  const size_t size = plain_size();
  char* const text = buffer.room_for(size);
  compression::decompress(stored(), text);
  return {text, size};
}

size_t Entry::text_size() const {
  char digits[kIntTextMax];
  return encoding() == Encoding::kInt ? format_int(integer(), digits) : plain_size();
}

uint32_t Entry::idle_seconds(int64_t clock_ms) const {
  const auto clock_s = static_cast<uint32_t>(clock_ms / 1000);
  const Entry use = header();
  if (!(use.flags() & kCountsUses)) return (clock_s - use.access()) & kAccessMask;
  const uint32_t minutes = FrequencyRule::minutes_since(use.access(), clock_s / 60);
  return minutes == 0 ? 0 : (minutes - 1) * 60 + clock_s % 60;  // since that minute has ended
}

}  // namespace cobnut
