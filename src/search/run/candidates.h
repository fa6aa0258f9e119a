// The keys that may pass `WHERE field = value` of MAP.FCALL, which still tests each of them.
// Owner: the command's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/index/index.h"
#include "search/keys.h"

namespace cobnut::search {

// The field of the schema that can find the hashes whose `hash_field` equals `value`: a NUMERIC for
// a number, or a TAG for one whole tag that is no number. An index that may lack keys, by FILTER
// or SKIPINITIALSCAN, has none.
std::optional<uint16_t> field_for_equality(const Definition& definition, Bytes hash_field,
                                           Bytes value);

// Those hashes and the failed documents, in ascending order.
// REQUIRES: field_for_equality() has returned `field` for `value`.
std::vector<KeyId> equality_candidates(const Definition& definition, const IndexSnapshot& snapshot,
                                       uint16_t field, Bytes value, int64_t now_ms, Budget& budget);

}  // namespace cobnut::search
