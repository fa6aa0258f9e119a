#include "commands/stream/read_budget.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/numbers.h"

namespace cobnut {
namespace {

// An entry takes at least a header of 4 bytes, the id "0-1" in 9, and the header of its fields.
constexpr size_t kEntryReplyBytesMin = 4 + 9 + 4;

// The bytes of "*12\r\n" or "$12\r\n".
size_t resp_header_bytes(size_t count) {
  char digits[kIntTextMax];
  return 1 + format_uint(count, digits) + 2;
}

size_t resp_bulk_bytes(size_t length) { return resp_header_bytes(length) + length + 2; }

size_t bytes_without_fields(StreamId id, size_t fields) {
  char text[kStreamIdTextMax];
  return resp_header_bytes(2) + resp_bulk_bytes(format_stream_id(id, text)) +
         resp_header_bytes(2 * fields);
}

}  // namespace

size_t ReadBudget::entries_left_max() const {
  return std::min(entries_left_, bytes_left_ / kEntryReplyBytesMin + 1);
}

void ReadBudget::begin_stream(Bytes name) { name_bytes_ = resp_bulk_bytes(name.size()); }

void ReadBudget::spend(const StreamEntry& entry) {
  if (bytes_left_ == kUnlimited) return spend_entry_of(0);
  size_t bytes = bytes_without_fields(entry.id, entry.fields());
  entry.for_each([&](Bytes field, const listpack::Value& value) {
    char digits[kIntTextMax];
    bytes += resp_bulk_bytes(field.size()) + resp_bulk_bytes(value.text(digits).size());
  });
  spend_entry_of(bytes);
}

void ReadBudget::spend(const StreamValue& stream, StreamId pending) {
  if (bytes_left_ == kUnlimited) return spend_entry_of(0);
  StreamEntry entry;
  StreamValue::Reader reader(stream, pending, pending);
  if (reader.next(&entry)) return spend(entry);
  spend_entry_of(bytes_without_fields(pending, 0));
}

void ReadBudget::spend_entry_of(size_t bytes) {
  DEBUG_ASSERT(!is_spent());
  entries_left_--;
  if (bytes_left_ != kUnlimited)
    bytes_left_ -= std::min(bytes_left_, bytes + std::exchange(name_bytes_, 0));
}

}  // namespace cobnut
