#include "rdb/skip.h"

#include "rdb/format.h"
#include "rdb/module_fields.h"

namespace cobnut::rdb {
namespace {

// This is the layout of an array, as the files of Redis 8.8 show it:
//
//   array     the count of elements, 0 or 1, after a 1 the index of the last insert, the elements
//   element   its index, an ArrayTag, and a string or 8 bytes
enum class ArrayTag : uint8_t { kString, kInteger, kDouble, kShortString };

void skip_array_element(Reader& in) {
  in.length();
  const auto tag = in.fixed<ArrayTag>();
  if (tag == ArrayTag::kString || tag == ArrayTag::kShortString) {
    in.skip_text();
  } else if (tag == ArrayTag::kInteger || tag == ArrayTag::kDouble) {
    in.raw(sizeof(uint64_t));
  } else {
    in.fail();
  }
}

void skip_array(Reader& in, const BetweenParts& between) {
  constexpr size_t kElementBytesMin = 3;
  size_t elements = in.count(kElementBytesMin);
  const uint64_t has_insert_index = in.length();
  if (has_insert_index > 1) in.fail();
  if (has_insert_index == 1) in.length();
  for (; elements > 0 && !in.failed(); elements--) {
    between();
    skip_array_element(in);
  }
}

// The parts of an item, in their order: t is a string, l a length, s a score as text, and 8 stands
// for eight bytes.
Bytes item_layout(uint8_t type) {
  switch (static_cast<ValueType>(type)) {
    case ValueType::kList:
    case ValueType::kSet:
    case ValueType::kListQuicklist:
      return "t";
    case ValueType::kListQuicklist2:
      return "lt";
    case ValueType::kZset:
      return "ts";
    case ValueType::kZset2:
      return "t8";
    case ValueType::kHash:
      return "tt";
    case ValueType::kHash2:
      return "tt8";
    case ValueType::kHashMetadata:
      return "ltt";
    default:
      return {};
  }
}

}  // namespace

void skip_module_fields(Reader& in, const BetweenParts& between) {
  using enum ModuleField;
  for (auto field = in.fixed<ModuleField>(); field != kEnd; field = in.fixed<ModuleField>()) {
    between();
    if (field == kSigned || field == kUnsigned) {
      in.length();
    } else if (field == kFloat || field == kDouble) {
      in.raw(field == kFloat ? sizeof(float) : sizeof(double));
    } else if (field == kString) {
      in.skip_text();
    } else {
      in.fail();
    }
  }
}

bool skip_unsupported_value(Reader& in, uint8_t type, const BetweenParts& between) {
  if (type == kTypeArray) {
    skip_array(in, between);
    return true;
  }
  if (static_cast<ValueType>(type) != ValueType::kModule) return false;
  in.length();
  skip_module_fields(in, between);
  return true;
}

bool skip_to_item_count(Reader& in, uint8_t type) {
  if (static_cast<ValueType>(type) == ValueType::kHashMetadata)
    in.fixed<int64_t>();  // the earliest deadline
  return !item_layout(type).empty();
}

void skip_item(Reader& in, uint8_t type) {
  for (const char part : item_layout(type)) {
    if (part == 't') in.skip_text();
    if (part == 'l') in.length();
    if (part == 's') in.double_text();
    if (part == '8') in.raw(sizeof(uint64_t));
  }
}

}  // namespace cobnut::rdb
