// Reads a few entries from all over a stream. A stream has no positions, so the places are spread
// evenly over its ids.
#pragma once

#include <cstdint>

#include "cli/check/keys/key_node.h"
#include "cli/check/keys/key_sample.h"

namespace cobnut::cli::check {

// Returns the mean bytes of the fields and values of an entry, or 0 if none could be read. It ends
// when it has read `bytes_max`.
Result<double> probe_entry_bytes(KeyNode& master, const SampledKey& stream, double bytes_max);

}  // namespace cobnut::cli::check
