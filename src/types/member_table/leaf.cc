#include "types/member_table/leaf.h"

#include <algorithm>
#include <bit>

#include "base/simd.h"

namespace cobnut {
namespace {

// Number of tags that one load reads. The load may run past the tags into ends[], which follows
// them.
constexpr uint32_t kTagsAtOnce = simd::kBytes;

char* put(char* to, Bytes bytes) { return std::ranges::copy(bytes, to).out; }

int64_t load_deadline(const char* from) {
  int64_t deadline = 0;
  memcpy(&deadline, from, MemberLeaf::kDeadlineBytes);
  return deadline;
}

}  // namespace

static_assert(std::endian::native == std::endian::little);

MemberLeaf* MemberLeaf::make(char* memory, size_t block, size_t count, uint8_t depth, bool values) {
  auto* leaf = reinterpret_cast<MemberLeaf*>(memory);
  const size_t slots = (std::max<size_t>(count, 1) + kSlotStep - 1) / kSlotStep * kSlotStep;
  ASSERT_OP(block, <=, kEndMask);
  ASSERT_OP(bytes_for(slots, 0), <=, block);
  *leaf = {.next = nullptr,
           .next_expiry_ms = kNoDeadline,
           .count = 0,
           .slots = static_cast<uint16_t>(slots),
           .block_bytes = static_cast<uint16_t>(block),
           .depth = depth,
           .values = values};
  // They are read beyond `count`, and then masked away.
  memset(leaf->tags(), 0, slots * kSlotBytes);
  return leaf;
}

bool MemberLeaf::has_key(uint32_t i, Bytes key) const {
  const uint16_t flags = ends()[i];
  if (flags & kOutside) [[unlikely]]
    return this->key(i) == key;
  const char* at = records() + begin(i) + (flags & kDeadline ? kDeadlineBytes : 0);
  if (values) {
    if (static_cast<uint8_t>(*at) != key.size()) return false;
    at++;
  } else if (static_cast<size_t>(records() + end(i) - at) != key.size()) {
    return false;
  }
  return same_bytes({at, key.size()}, key);
}

uint32_t MemberLeaf::find(uint8_t tag, Bytes key) const {
  for (uint32_t base = 0; base < count; base += kTagsAtOnce) {
    uint32_t bits = simd::matches(tags() + base, tag);
    if (count - base < kTagsAtOnce) bits &= (1u << (count - base)) - 1;
    for (; bits != 0; bits &= bits - 1) {
      const uint32_t i = base + static_cast<uint32_t>(std::countr_zero(bits));
      if (has_key(i, key)) return i;
    }
  }
  return kNotFound;
}

uint32_t MemberLeaf::likely_record(uint8_t tag) const {
  for (uint32_t base = 0; base < count; base += kTagsAtOnce) {
    const uint32_t bits = simd::matches(tags() + base, tag);
    if (bits != 0) return std::min<uint32_t>(base + std::countr_zero(bits), count);
  }
  return count;
}

Bytes MemberLeaf::record_hint(uint32_t i) const {
  const size_t from = begin(i);
  return {records() + from, i < count ? end(i) - from : 1};
}

OutsideMember MemberLeaf::outside(uint32_t i) const {
  DEBUG_ASSERT(is_outside(i));
  return load_as<OutsideMember>(records() + end(i) - sizeof(OutsideMember));
}

TableMember MemberLeaf::element(uint32_t i) const {
  DEBUG_ASSERT(i < count);
  TableMember element;
  const char* at = records() + begin(i);
  const char* const last = records() + end(i);
  if (ends()[i] & kDeadline) {
    element.deadline_ms = load_deadline(at);
    at += kDeadlineBytes;
  }
  if (is_outside(i)) [[unlikely]] {
    const OutsideMember where = outside(i);
    element.key = {where.block, where.key_bytes};
    element.value = {where.block + where.key_bytes, where.value_bytes};
    return element;
  }
  const size_t key_bytes = values ? static_cast<uint8_t>(*at++) : static_cast<size_t>(last - at);
  element.key = {at, key_bytes};
  element.value = {at + key_bytes, static_cast<size_t>(last - at) - key_bytes};
  return element;
}

Bytes MemberLeaf::key(uint32_t i) const { return element(i).key; }

int64_t MemberLeaf::deadline_ms(uint32_t i) const {
  return ends()[i] & kDeadline ? load_deadline(records() + begin(i)) : kNoDeadline;
}

char* MemberLeaf::append_slot(uint8_t tag, size_t bytes, uint16_t flags) {
  const size_t used = record_bytes();
  DEBUG_ASSERT(bytes_for(count + 1u, used + bytes) <= block_bytes);
  if (count == slots) {
    char* const old_records = records();
    const uint16_t* const old_ends = ends();
    slots = static_cast<uint16_t>(slots + kSlotStep);
    memmove(records(), old_records, used);
    memmove(ends(), old_ends, count * sizeof(uint16_t));
    memset(tags() + count, 0, kSlotStep);
    memset(ends() + count, 0, kSlotStep * sizeof(uint16_t));
  }
  tags()[count] = tag;
  ends()[count] = static_cast<uint16_t>((used + bytes) | flags);
  count++;
  return records() + used;
}

void MemberLeaf::append(uint8_t new_tag, Bytes key, Bytes value, int64_t deadline) {
  const bool has_deadline = deadline != kNoDeadline;
  const size_t bytes = record_size(values, key, value, has_deadline);
  DEBUG_ASSERT(bytes <= kInlineMemberMax);
  char* to = append_slot(new_tag, bytes, has_deadline ? kDeadline : 0);
  if (has_deadline) {
    set_deadline(count - 1u, deadline);
    to += kDeadlineBytes;
  }
  if (values) *to++ = static_cast<char>(key.size());
  put(put(to, key), value);
}

void MemberLeaf::append_outside(uint8_t new_tag, const OutsideMember& where, int64_t deadline) {
  const bool has_deadline = deadline != kNoDeadline;
  append_slot(new_tag, outside_record_size(has_deadline),
              static_cast<uint16_t>(kOutside | (has_deadline ? kDeadline : 0)));
  if (has_deadline) set_deadline(count - 1u, deadline);
  write_outside(count - 1u, where);
}

void MemberLeaf::append_record_of(const MemberLeaf& other, uint32_t i) {
  const uint16_t flags = other.ends()[i] & static_cast<uint16_t>(~kEndMask);
  const size_t bytes = other.record_size(i);
  char* const to = append_slot(other.tags()[i], bytes, flags);
  memcpy(to, other.records() + other.begin(i), bytes);
  if (flags & kDeadline) next_expiry_ms = std::min(next_expiry_ms, load_deadline(to));
}

void MemberLeaf::erase(uint32_t i) {
  ASSERT_OP(i, <, count);
  const size_t from = begin(i);
  const size_t gone = end(i) - from;
  const size_t used = record_bytes();
  memmove(records() + from, records() + from + gone, used - from - gone);
  memmove(tags() + i, tags() + i + 1, count - i - 1u);
  uint16_t* const all = ends();
  for (uint32_t j = i; j + 1 < count; j++) all[j] = static_cast<uint16_t>(all[j + 1] - gone);
  count--;
  // The slots shrink with a step to spare, so that the records' room does.
  if (slots >= count + 2 * kSlotStep) {
    const char* const old_records = records();
    const uint16_t* const old_ends = ends();
    slots = static_cast<uint16_t>(slots - kSlotStep);
    memmove(ends(), old_ends, slots * sizeof(uint16_t));
    memmove(records(), old_records, used - gone);
  }
}

void MemberLeaf::resize_record(uint32_t i, size_t bytes, int64_t deadline, bool is_outside) {
  const size_t old_end = end(i);
  const size_t new_end = begin(i) + bytes;
  const size_t used = record_bytes();
  ASSERT_OP(bytes_for(count, used - old_end + new_end), <=, block_bytes);
  memmove(records() + new_end, records() + old_end, used - old_end);
  const bool has_deadline = deadline != kNoDeadline;
  uint16_t* const all = ends();
  for (uint32_t j = i; j < count; j++) {
    all[j] = static_cast<uint16_t>(all[j] + new_end - old_end);
  }
  all[i] =
      static_cast<uint16_t>(new_end | (has_deadline ? kDeadline : 0) | (is_outside ? kOutside : 0));
  if (has_deadline) set_deadline(i, deadline);
}

void MemberLeaf::write_record(uint32_t i, Bytes key, Bytes value) {
  DEBUG_ASSERT(!is_outside(i));
  char* to = records() + begin(i) + (ends()[i] & kDeadline ? kDeadlineBytes : 0);
  if (values) *to++ = static_cast<char>(key.size());
  to = put(put(to, key), value);
  ASSERT_EQ(to, records() + end(i));
}

void MemberLeaf::write_outside(uint32_t i, const OutsideMember& where) {
  DEBUG_ASSERT(is_outside(i));
  memcpy(records() + end(i) - sizeof(where), &where, sizeof(where));
}

void MemberLeaf::set_value(uint32_t i, Bytes value) {
  DEBUG_ASSERT(!is_outside(i) && element(i).value.size() == value.size());
  put(records() + end(i) - value.size(), value);
}

void MemberLeaf::set_deadline(uint32_t i, int64_t deadline) {
  DEBUG_ASSERT(ends()[i] & kDeadline);
  DEBUG_ASSERT(deadline >= 0 && deadline <= kStoredDeadlineMax);
  memcpy(records() + begin(i), &deadline, kDeadlineBytes);  // little endian, as all of src/keyspace
  next_expiry_ms = std::min(next_expiry_ms, deadline);
}

}  // namespace cobnut
