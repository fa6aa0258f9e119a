// The conditions of SET and DELEX on the old string, and the digest that two of them compare.
#pragma once

#include <optional>
#include <string>

#include "command_api/command.h"

namespace cobnut {

// XXH3 of 64 bits without a seed, as 16 hexadecimal digits. Clients may compute it themselves.
std::string string_digest(Bytes text);

struct Comparison {
  bool wants_equal = true;
  bool of_digest = false;
  Bytes operand;

  // Returns nothing unless `option` is IFEQ, IFNE, IFDEQ or IFDNE.
  static std::optional<Comparison> parse(Bytes option, Bytes operand);
  // An absent key equals no operand. Returns nothing after an error reply.
  std::optional<bool> holds(Context& cx, Found found) const;
};

}  // namespace cobnut
