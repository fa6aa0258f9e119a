// Lower case and case folding of UTF-8, for search terms and suggestions. A byte that is not valid
// UTF-8 has no case.
#pragma once

#include <string>

#include "base/bytes.h"

namespace cobnut {

// These lower one code point at a time, so ß stays ß. The size in bytes may change.
void append_lowered(std::string& out, Bytes text);
std::string lowered(Bytes text);

// Unicode's full case folding, which makes ß equal to ss, and ς to σ. The Turkish ı becomes i,
// since both have the capital I.
std::string case_folded(Bytes lowered_text);

}  // namespace cobnut
