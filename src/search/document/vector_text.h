// Vectors as pgvector prints them: "[1,-2.5,3e-07]". Any thread, no state.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "search/schema/vector_options.h"

namespace cobnut::search {

// Whether a hash's field or a parameter is meant as such a text. One of the binary size must be
// valid. Read as floats, it would end with an element above 1e17.
bool is_vector_text(const VectorOptions& options, Bytes value);

// Returns a valid vector. A number may have spaces around it. An error shows no part of the text.
Result<std::string> parse_vector_text(const VectorOptions& options, Bytes text);

}  // namespace cobnut::search
