// What a command does with some of its keys, as bits. A row lists Redis's flag names, which the
// compiler turns into bits, and adds what those flags do not say: {"RW insert",
// KeyFlags::kIfExists}.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace cobnut {

struct KeyFlags {
  // In the order of their bits, which is also that of COMMAND INFO.
  static constexpr std::string_view kNames[] = {
      "RO",     "RW",     "OW",      "RM",         "access",        "update",
      "insert", "delete", "not_key", "incomplete", "variable_flags"};
  static constexpr uint32_t kRo = 1 << 0, kOw = 1 << 2, kRm = 1 << 3, kAccess = 1 << 4,
                            kUpdate = 1 << 5, kInsert = 1 << 6, kDelete = 1 << 7, kNotKey = 1 << 8,
                            kVariable = 1 << 10, kAnyNamed = (1 << std::size(kNames)) - 1;
  // These are Cobnut's own. COMMAND does not show them.
  // It depends on the old key. All flags imply this, except "RM" and "OW update".
  static constexpr uint32_t kNeedsOld = 1 << 11;
  static constexpr uint32_t kDeletes = 1 << 12;  // it may delete the key; implied by "RM"
  // The key may grow, even without kDenyOom, "insert" or "update".
  static constexpr uint32_t kGrows = 1 << 13;
  static constexpr uint32_t kIfExists = 1 << 14;  // it adds nothing to an absent key
  // It adds nothing to an existing key. "OW insert" implies this.
  static constexpr uint32_t kIfAbsent = 1 << 15;
  // It replaces or deletes the row in a store, even if nothing changes in memory.
  static constexpr uint32_t kReplacesRow = 1 << 16;
  // It needs only what the stub of a cold value has: the type, the TTL and the size.
  static constexpr uint32_t kIgnoresValue = 1 << 17;

  constexpr KeyFlags(uint32_t ours = 0) : bits(ours) {}
  // An unknown name does not compile.
  consteval KeyFlags(const char* names, uint32_t ours = 0) : bits(ours) {
    for (std::string_view rest = names; !rest.empty();) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      size_t bit = 0;
      while (kNames[bit] != name) bit++;
      bits |= 1u << bit;
      rest.remove_prefix(std::min(name.size() + 1, rest.size()));
    }
    if (has(kRm)) bits |= kDeletes;
    if (has(kOw) && has(kInsert)) bits |= kIfAbsent;
    if (!has(kOw | kRm) || has(kIfAbsent)) bits |= kNeedsOld;
  }
  constexpr bool has(uint32_t any) const { return (bits & any) != 0; }

  uint32_t bits;
};

}  // namespace cobnut
