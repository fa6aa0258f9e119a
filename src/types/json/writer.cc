#include "types/json/writer.h"

#include <utility>
#include <vector>

namespace cobnut::json {

static_assert(kPackedNull[0] == static_cast<char>(kNullTag) &&
              kPackedEmptyArray[0] == static_cast<char>(kArrayTag) &&
              kPackedEmptyObject[0] == static_cast<char>(kObjectTag));

char* put_double(char* to, double value) {
  const auto [digits, exponent, is_negative] = decimal_of(value);
  if (digits >> 56 != 0 || exponent < INT8_MIN || exponent > INT8_MAX) {
    *to = static_cast<char>(kRawDoubleTag);
    memcpy(to + 1, &value, sizeof value);
    return to + 1 + sizeof value;
  }
  to[1] = static_cast<char>(exponent);
  return put_magnitude(to, kDecimalTag + (is_negative ? kNegativeBit : 0), 2, digits);
}

char* put_head(char* to, Tag tag, size_t length, uint32_t count) {
  const auto sized = static_cast<uint8_t>(tag + (length > UINT8_MAX) + (length > UINT16_MAX));
  *to = static_cast<char>(sized);
  memcpy(to + 1, &length, sizeof(uint32_t));
  memcpy(to + 1 + kTagRows[sized].length_bytes, &count, sizeof count);
  return to + kTagRows[sized].head_bytes;
}

void end_container(Buffer& out, size_t begin, Kind kind, uint32_t count) {
  if (out.room(kHeadBytesMax) == nullptr) return;
  char* const at = out.data() + begin;
  const Bytes content = out.bytes().substr(begin + kPackedEmptyArray.size());
  const Tag tag = kind == Kind::kArray ? kArrayTag : kObjectTag;
  if (content.size() <= UINT8_MAX) {
    at[0] = static_cast<char>(tag);
    at[1] = static_cast<char>(content.size());
    return;
  }
  char head[kScalarRoom];
  char* const head_end = put_head(head, tag, content.size(), count);
  memmove(at + (head_end - head), content.data(), content.size());
  out.commit(std::copy(head, head_end, at) + content.size());
}

void ObjectWriter::end() {
  if (may_repeat_ && !out_.failed()) drop_repeats();
  end_container(out_, begin_, Kind::kObject, count_);
}

void ObjectWriter::drop_repeats() {
  const size_t first = begin_ + kPackedEmptyObject.size(), size = out_.size() - first;
  if (out_.room(size + 1) == nullptr) return;  // for a copy, so that nothing moves meanwhile
  const Bytes members = out_.bytes().substr(first);
  std::vector<const char*> slots(std::bit_ceil(2 * size_t{count_}));  // the last of each name
  const auto slot_of = [&](const Child& member) {
    size_t at = hash_of_name(member.name()) & (slots.size() - 1);
    while (slots[at] != nullptr && Child(slots[at], true).name() != member.name())
      at = (at + 1) & (slots.size() - 1);
    return at;
  };
  const uint32_t with_repeats = count_;
  each_in_run(members, true, [&](const Child& member) {
    if (std::exchange(slots[slot_of(member)], member.begin) != nullptr) count_--;
  });
  if (count_ == with_repeats) return;
  std::vector<bool> is_copied(slots.size());
  each_in_run(members, true, [&](const Child& member) {
    const size_t at = slot_of(member);
    if (!is_copied[at]) out_.append({slots[at], Child(slots[at], true).value.end()});
    is_copied[at] = true;
  });
  const Bytes copy = out_.bytes().substr(first + size);
  out_.commit(put_bytes(out_.data() + first, copy));
}

void write_flat(Buffer& out, Node value) {
  if (!value.is_branch()) return out.append(value.bytes());
  if (value.is(Kind::kString)) return write_string(out, value.text());
  const size_t begin = begin_container(out);
  each_child(value, [&](const Child& child) {
    out.append(child.packed_name());
    write_flat(out, child.value);
  });
  end_container(out, begin, value.kind(), value.count());
}

}  // namespace cobnut::json
