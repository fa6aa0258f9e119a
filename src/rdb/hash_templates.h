// Hashes of Redis 8.10 that share their field names. The names form a template, and each hash holds
// only its values. This server has no templates, so it expands such a hash into a plain one.
//
//   Opcode::kHashTemplate      id, count, names
//   kHashTemplateListpackRef   a listpack: the id, then the values
//   kHashTemplateArrayRef      id, values
//   kHashTemplateListpack      own names, then a listpack: an unused id, then the values
//   kHashTemplateArray         own names, values
//   own names                  0 and a listpack of the names, or 1, count, names
//
// Files use the first three. DUMP uses the others, and so does a master that passes on HIMPORT.
// Source: Redis's pull request 15364, and the readers of RedisShake and CacheStorm, which agree.
// The bytes are untrusted. Owner: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rdb/format.h"
#include "rdb/reader.h"

namespace cobnut::rdb {

constexpr bool holds_own_template(ValueType type) {
  return type == ValueType::kHashTemplateListpack || type == ValueType::kHashTemplateArray;
}
constexpr bool refers_to_template(ValueType type) {
  return type == ValueType::kHashTemplateListpackRef || type == ValueType::kHashTemplateArrayRef;
}

// Reads a value, and returns it as a value of type kHash. Nothing: it is malformed. REQUIRES:
// holds_own_template(type).
std::optional<std::string> expand_own_template(Reader& in, ValueType type);

// The templates of one file. Their memory is bounded by the bytes that were read for them.
class HashTemplates {
 public:
  // Reads what follows Opcode::kHashTemplate. If that is malformed, `in` fails.
  void read(Reader& in);
  // As expand_own_template(). REQUIRES: refers_to_template(type).
  std::optional<std::string> expand(Reader& in, ValueType type) const;

 private:
  std::map<uint64_t, std::vector<std::string>> names_by_id_;
};

}  // namespace cobnut::rdb
