// Passes over values without loading them. The bytes are untrusted: if they are malformed, the
// Reader fails.
#pragma once

#include <cstdint>
#include <functional>

#include "rdb/reader.h"

namespace cobnut::rdb {

// Is called between two parts of a value. The bytes that were read so far may then be released.
using BetweenParts = std::function<void()>;

// Skips the fields that follow the id of a module type. Each begins with its kind, so this needs
// no module.
void skip_module_fields(Reader& in, const BetweenParts& between);

// Skips a value for which is_known_type() is false. Returns false if its layout is unknown.
bool skip_unsupported_value(Reader& in, uint8_t type, const BetweenParts& between);

// Lists, sets, sorted sets and hashes that are not packed have a count and then their *items*. An
// item is an element, or a node of a list. This function reads what precedes the count.
// Returns false if the type has no items.
bool skip_to_item_count(Reader& in, uint8_t type);
void skip_item(Reader& in, uint8_t type);  // REQUIRES: the type has items.

}  // namespace cobnut::rdb
