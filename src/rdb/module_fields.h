// The value of a module type: its id, then fields that each begin with their kind, then a zero. The
// id has the name of the type, 9 letters of 6 bits each, and a version of 10 bits.
#pragma once

#include <cstdint>
#include <string>

#include "rdb/reader.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

constexpr uint64_t kModuleVersionMask = 1023;
constexpr uint64_t kJsonTextId = 0x45e25238df912c03;     // ReJSON-RL 3: Redis to 8.6, and Valkey
constexpr uint64_t kJsonCborId = 0x45e25238df912c04;     // ReJSON-RL 4: Redis 8.8
constexpr uint64_t kRedisBloomId = 0x3016e5a289bef804;   // MBbloom-- 4
constexpr uint64_t kValkeyBloomId = 0x6e5a2899f96dac01;  // bloomfltr 1
constexpr uint64_t kSuggestionsId = 0x7286e7badb2e8001;  // cobnutsug 1: only Cobnut

inline std::string module_type_name(uint64_t id) {
  constexpr Bytes kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  constexpr unsigned kLetterBits = 6, kNameLetters = 9;
  std::string name;
  for (unsigned i = 1; i <= kNameLetters; i++) name += kLetters[id >> (64 - i * kLetterBits) & 63];
  return name;
}

enum class ModuleField : uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kString };

class ModuleWriter {
 public:
  ModuleWriter(Writer& out, uint64_t id) : out_(out) {
    out.type(ValueType::kModule);
    out.length(id);
  }
  explicit ModuleWriter(Writer& out) : out_(out) {}  // for further fields of a value
  void number(uint64_t value) { begin(ModuleField::kUnsigned).length(value); }
  void real(double value) { begin(ModuleField::kDouble).double_binary(value); }
  void text(Bytes value) { begin(ModuleField::kString).text(value); }
  // The caller writes the length and the bytes of the text.
  Writer& begin_text() { return begin(ModuleField::kString); }
  void end() { begin(ModuleField::kEnd); }

 private:
  Writer& begin(ModuleField kind) {
    out_.fixed(kind);
    return out_;
  }

  Writer& out_;
};

// A field of another kind makes the Reader fail.
class ModuleReader {
 public:
  explicit ModuleReader(Reader& in) : in_(in), id_(in.length()) {}
  uint64_t id() const { return id_; }
  uint64_t number() { return begin(ModuleField::kUnsigned).length(); }
  double real() { return begin(ModuleField::kDouble).double_binary(); }
  Bytes text(std::string* scratch) { return begin(ModuleField::kString).text(scratch); }
  bool end() { return !begin(ModuleField::kEnd).failed(); }

 private:
  Reader& begin(ModuleField kind) {
    if (in_.fixed<ModuleField>() != kind) in_.fail();
    return in_;
  }

  Reader& in_;
  const uint64_t id_;
};

}  // namespace cobnut::rdb
