// Reads the TTLs of a hash's fields, which HSCAN does not show.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cli/check/keys/key_node.h"
#include "cli/check/keys/key_sample.h"

namespace cobnut::cli::check {

constexpr int64_t kFieldWithoutTtl = -1;  // as in rdb::ValueType::kHash2

// Returns the Unix time in ms at which each field expires, or kFieldWithoutTtl. The result is empty
// if none of them has a TTL.
Result<std::vector<int64_t>> read_field_deadlines(KeyNode& master, const SampledKey& hash,
                                                  std::span<const Bytes> fields);

}  // namespace cobnut::cli::check
