// Builds the auxiliary data of RediSearch and valkey-search.
#pragma once

#include <cstdint>
#include <string>

#include "rdb/module_fields.h"

namespace cobnut::rdb {

constexpr uint64_t kRediSearch23 = 0x7edfe29dd7b1d017, kValkeySearch1 = 0x564f9279aadc8401;

class ModuleData {
 public:
  static constexpr size_t kIdBytes = 9;

  explicit ModuleData(uint64_t id) { length(id); }

  ModuleData& number(uint64_t value) { return begin(ModuleField::kUnsigned).length(value); }
  ModuleData& real() { return begin(ModuleField::kDouble).raw(std::string(sizeof(double), 0)); }
  ModuleData& text(Bytes text) { return begin(ModuleField::kString).length(text.size()).raw(text); }
  ModuleData& name(const std::string& name) { return text(name + '\0'); }
  std::string bytes() const { return bytes_ + static_cast<char>(ModuleField::kEnd); }

 private:
  ModuleData& begin(ModuleField kind) { return raw(std::string(1, static_cast<char>(kind))); }
  ModuleData& raw(Bytes bytes) {
    bytes_ += bytes;
    return *this;
  }
  ModuleData& length(uint64_t value) {
    bytes_ += '\x81';  // Eight bytes follow, the highest first.
    for (int shift = 56; shift >= 0; shift -= 8) bytes_ += static_cast<char>(value >> shift);
    return *this;
  }

  std::string bytes_;
};

// The first has a FILTER, a stop word, a synonym and two aliases.
inline ModuleData two_redisearch_indexes() {
  ModuleData data(kRediSearch23);
  data.number(1).number(2);
  data.name("a\nb").number(0x108).number(1).name("title").number(0).number(1).real();
  data.name("JSON").number(1).name("doc:").number(1).name("@n>1").number(0).number(0).number(0);
  data.real().number(0).number(1).text("the").number(1).name("hi").number(1).name("group");
  data.number(0).number(2).name("x").name("y");
  data.name("plain").number(0).number(1).name("n").number(0).number(2);
  data.name("HASH").number(1).name("").number(0).number(0).number(0).number(0);
  return data.real().number(0).number(0).number(0);
}

// The first has a supplement of two chunks. The last section has the metadata of a cluster.
inline ModuleData two_valkey_indexes() {
  ModuleData data(kValkeySearch1);
  data.number(2).number(0x10000).number(3);
  data.text("\x08\x01\x10\x01\x1a\x07\x0a\x03one\x18\x01");
  data.text("\x08\x01").text("\x0a\x01x").text("\x0a\x01y").text("");
  data.text("\x08\x01\x1a\x05\x0a\x03two");
  return data.text("\x08\x02\x22\x01x");
}

}  // namespace cobnut::rdb
