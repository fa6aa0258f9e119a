// A field of a hash may repeat a column of its key, as in `HSET film:1 film_id 1`.
#pragma once

#include <optional>
#include <string>

#include "command_api/key_access.h"
#include "server_state/stores.h"

namespace cobnut {

// The part of `key` that this column holds. Nothing: it is not known to be a key column.
std::optional<Bytes> key_part_of_field(const Store& store, Bytes key, Bytes field);

// The error for a write that would give a key column another value; else empty.
std::string refusal_of_key_fields(const Store& store, const KeyAccess& access);

}  // namespace cobnut
