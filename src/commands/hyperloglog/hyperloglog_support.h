// What the HyperLogLog commands share. Each of them writes the error reply itself and returns
// nothing or false then.
#pragma once

#include <optional>

#include "command_api/arguments.h"
#include "server_state/server.h"
#include "types/hyperloglog/hyperloglog.h"

namespace cobnut {

// The string of a HyperLogLog, which is empty for an absent key. Nothing: the key holds something
// else, the error is replied.
inline std::optional<Bytes> hll_of(Context& cx, Found found, TextBuffer& buffer) {
  if (!string_or_absent(cx, found)) return std::nullopt;
  const Bytes text = found ? found->text(buffer) : Bytes();
  if (!found || hll::has_header(text)) return text;
  return nothing(cx, err::kNotHyperLogLog);
}

// The bytes of the string to write to; it is raw from now on, as on Redis. nullptr: -OOM is
// replied.
inline char* writable(Context& cx, const Key& key, Found found, size_t bytes) {
  char* data = cx.keys.at(key).resize_string(cx.keys.db(), key, found, bytes);
  if (data == nullptr) cx.reply.error(err::kOutOfMemory);
  return data;
}

struct Registers {
  alignas(32) uint8_t values[hll::kRegisters] = {};
  bool any_dense = false;  // at least one of the merged values was dense
};

// Merges a key's value; false: an error is replied.
inline bool merge_key(Context& cx, Found found, Registers* registers) {
  TextBuffer buffer;
  const std::optional<Bytes> text = hll_of(cx, found, buffer);
  if (!text) return false;
  if (!found) return true;
  registers->any_dense |= hll::is_dense(*text);
  if (hll::merge_into(registers->values, *text)) return true;
  return failed(cx, err::kHyperLogLogCorrupt);
}

}  // namespace cobnut
