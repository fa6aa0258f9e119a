// Reads the arguments of FT.CREATE and FT.ALTER, and writes a definition back as arguments.
// JSONPaths and the FILTER stay text here: Extractor::make checks them. Any thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "search/schema/definition.h"

namespace cobnut::search {

// `args` begin with the name of the index.
Result<Definition> parse_create(std::span<const Bytes> args);

// `args` follow the name of the index. The old fields keep their numbers.
Result<Definition> parse_alter(const Definition& definition, std::span<const Bytes> args);

// ENSURES: parse_create() makes an equal definition of them.
std::vector<std::string> canonical_argv(const Definition& definition);
// Returns the part of canonical_argv() that follows the type of `field`.
std::vector<std::string> canonical_options(const Field& field);

}  // namespace cobnut::search
