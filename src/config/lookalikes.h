// Characters that web pages and word processors put in place of a space or a hyphen, or that take
// no room. The writer of a file cannot see them, so a message names them. Pure, any thread.
#pragma once

#include <string>

#include "base/bytes.h"

namespace cobnut {

struct Lookalike {
  Bytes text;
  Bytes plain;  // what was meant; empty: nothing
  Bytes name;
};

// The one that `text` begins with; nullptr: none.
const Lookalike* lookalike_at(Bytes text);

std::string advice_for(const Lookalike& lookalike);

}  // namespace cobnut
