// Repeats the edit of a string or a JSON document on another value than the one it has built on.
// The outbox keeps no commands, so the edit is the difference between its basis and its result.
// Pure.
#pragma once

#include <optional>
#include <string>

#include "shard/row_change.h"

namespace cobnut {

// Each returns `value` with the edit that has turned `basis` into `result`. It returns nothing if
// the edit conflicts with the way in which `value` differs from the basis.
std::optional<std::string> repeat_string_edit(const RowChange::Basis& basis, Bytes result,
                                              Bytes value);
std::optional<std::string> repeat_document_edit(const RowChange::Basis& basis, Bytes result,
                                                Bytes value);

}  // namespace cobnut
