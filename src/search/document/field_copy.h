// Checks the values of one field of a key against the field's type, and copies them.
// Owner: the thread that has locked the key's shard. The cost is linear in the copy.
#pragma once

#include "base/result.h"
#include "search/document/document.h"
#include "search/document/key_content.h"

namespace cobnut::search {

// Appends to `values`, up to Document::kValueBytesMax. An error is a text for FT.INFO.
Status copy_field(const Field& field, const Locator& locator, KeyContent& content,
                  FieldValues& values);

}  // namespace cobnut::search
