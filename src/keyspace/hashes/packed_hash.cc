#include "keyspace/hashes/packed_hash.h"

#include <algorithm>

#include "base/assert.h"

namespace cobnut {
namespace {

using packed_text::byte_at;
using packed_text::kSizeByCode;

// The next two loops pass quickly over usual fields that are not the wanted one. They stop at a
// marker or a long text, which the caller reads.
[[gnu::always_inline]] inline void skip_columns(FieldCursor& fields, Column wanted) {
  // The difference wraps around if the wanted column is an earlier one.
  const size_t most = std::min<size_t>(fields.left, wanted - fields.expected);
  size_t skipped = 0;
  for (; skipped < most; skipped++) {
    const uint32_t code = byte_at(fields.at);
    if (kSizeByCode[code] != 0) [[likely]] {
      fields.at += kSizeByCode[code];
    } else if (code == packed_hash::kDeadline) {
      fields.at = packed_text::skip(fields.at + 1 + packed_hash::kTimeBytes);
    } else {
      break;
    }
  }
  fields.expected += static_cast<Column>(skipped);
  fields.left -= skipped;
}

[[gnu::always_inline]] inline void skip_own_names(FieldCursor& fields, char wanted_last_byte) {
  for (; fields.left > 0; fields.left--) {
    const char* const value = fields.at + kSizeByCode[byte_at(fields.at)];
    const size_t value_bytes = kSizeByCode[byte_at(value)];  // 0 if either is unusual
    if (value_bytes == 0 || value[-1] == wanted_last_byte) return;
    fields.at = value + value_bytes;
  }
}

[[gnu::noinline]] PackedField find_own_name(FieldCursor fields, Bytes text) {
  const TextOrInteger name = TextOrInteger::parse(text);
  const char last_byte = packed_text::last_byte_of(name);
  for (;;) {
    fields.expected == kOwnName ? skip_own_names(fields, last_byte)
                                : skip_columns(fields, kOwnName);
    if (fields.left == 0) return {fields.expected, kOwnName, fields.at};
    const PackedField field = fields.next();
    if (field.column == kOwnName && packed_text::equals(field.name, name)) return field;
  }
}

void cut_from_blob(std::span<char>& blob, const char* begin, const char* end) {
  DEBUG_ASSERT(begin <= end);
  const std::span<char> rest = blob.subspan(static_cast<size_t>(end - blob.data()));
  memmove(blob.data() + (begin - blob.data()), rest.data(), rest.size());
  blob = blob.first(blob.size() - static_cast<size_t>(end - begin));
}

}  // namespace

// A name of the layout is never stored as an own name (H4), so one search is enough.
PackedField PackedHash::find(Bytes name) const {
  const Column column = layout() == nullptr ? kOwnName : layout()->column_of(name);
  if (column == kOwnName) return find_own_name(fields(), name);
  for (FieldCursor cursor = fields();;) {
    if (cursor.expected != kOwnName) skip_columns(cursor, column);
    do {  // In a hash with another order, most fields have a marker.
      if (cursor.left == 0) return {cursor.expected, column, cursor.at};
      const PackedField field = cursor.next();
      if (field.column == column) return field;
    } while (cursor.left > 0 && byte_at(cursor.at) >= packed_hash::kToOwnName);
  }
}

// The next field gets a new marker, because it follows another field from now on.
void packed_hash::erase(std::span<char>& blob, const PackedField& field) {
  PackedHashHeader header = PackedHashHeader::at(blob.data());
  header.fields--;
  header.write(blob.data());
  char* const marker = blob.data() + (field.marker - blob.data());
  if (field.is_last) return cut_from_blob(blob, marker, blob.data() + blob.size());
  const PackedField next = PackedField::at(field.end, expected_after(field.column));
  cut_from_blob(blob, write_marker(marker, field.expected, next.column), next.name);
}

void packed_hash::update_earliest_deadline(std::span<char>& blob) {
  const PackedHash hash(blob.data());
  PackedHashHeader header = hash.header();
  if (!header.has_deadlines) return;
  int64_t earliest_ms = INT64_MAX;
  for (FieldCursor fields = hash.fields(); fields.left > 0;)
    earliest_ms = std::min(earliest_ms, fields.next().deadline_ms());
  char* const time = blob.data() + sizeof header;
  if (earliest_ms != INT64_MAX) return write_time(time, earliest_ms);
  header.has_deadlines = false;
  header.write(blob.data());
  cut_from_blob(blob, time, time + kTimeBytes);
}

size_t packed_hash::reap(std::span<char>& blob, int64_t now_ms,
                         const std::function<void(Bytes name)>& reaped) {
  const PackedHash hash(blob.data());
  const size_t before = hash.header().fields;
  for (FieldCursor fields = hash.fields(); fields.left > 0;) {
    const PackedField field = fields.next();
    if (field.deadline_ms() >= now_ms) continue;
    char digits[kIntTextMax];
    if (reaped) reaped(name_of(field, hash.layout()).text(digits));
    erase(blob, field);
    fields = {field.marker, field.expected, fields.left};
  }
  update_earliest_deadline(blob);
  return before - hash.header().fields;
}

}  // namespace cobnut
