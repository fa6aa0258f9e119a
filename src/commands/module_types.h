// What the commands of JSON documents and of Bloom filters share.
#pragma once

#include <cstddef>

#include "command_api/command.h"

namespace cobnut {

void reply_modules(Reply& reply);  // MODULE LIST

// Whether the key may get a value of such a type with so many bytes. It is asked before the value
// is allocated. What is free now does not count, so the answer holds for a whole transaction (I36).
// False: the error is replied.
bool may_store_module_value(Context& cx, const Key& key, size_t bytes);

}  // namespace cobnut
