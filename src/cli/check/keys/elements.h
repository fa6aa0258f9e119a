// Reads a value without DUMP, or only some elements of a huge one.
#pragma once

#include "cli/check/keys/census.h"
#include "cli/check/keys/key_node.h"

namespace cobnut::cli::check {

// `bytes` is the key's memory in the source, or 0 if that is unknown. A type that has no elements
// to read, such as a Bloom filter, is taken for as large as it is there. If the elements differ
// much in size, it reads more of them, and takes their bytes from `spare_bytes`.
Result<FetchedValue> read_elements(KeyNode& master, const SampledKey& key, double bytes,
                                   double& spare_bytes);

}  // namespace cobnut::cli::check
