// Turns the bytes of a file that a person wrote into its text. Any thread, no state.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut {

constexpr Bytes kByteOrderMark = "\xef\xbb\xbf";  // Notepad begins UTF-8 files with it

// Drops a byte order mark, and converts to UTF-8 if the mark says UTF-16, as PowerShell's does.
// Other bytes stay as they are, because a password need not be valid UTF-8. The error is a
// predicate, which the caller puts after the name of the file.
Result<std::string> decode_text_file(Bytes bytes);

// UTF-16 without a mark stays as it is too. A parser that meets its zero bytes says this.
constexpr char kHoldsZeroBytes[] = "holds zero bytes: if it is text in UTF-16, save it as UTF-8";

}  // namespace cobnut
