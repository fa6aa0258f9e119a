// Learns layouts from the hashes that have to store their own names. keyspace/hashes/README.md says
// how, and why names that are data make no layout.
//
// Any thread may call these functions, and none waits for another. Cost: at most 1.1 MiB for the
// process, outside of used_memory.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "keyspace/hashes/layout_table.h"

namespace cobnut {

// Whether the learner wants to see the hash of this key. `key` is a Position, or a random number.
bool is_layout_sample(uint64_t key);
// Turns `key` into one that is a sample. Returns nullopt if half of the table of layouts is in use.
std::optional<uint64_t> as_layout_sample(uint64_t key);

// Takes the distinct names of one hash as a sample, and returns a new layout if that completes one.
// `closest` is the known layout with most of these names, or nullptr.
// REQUIRES: `closest` lacks some of them.
LayoutReference learn_layout(uint64_t key, std::span<const Bytes> names, const Layout* closest);

// Implements DEBUG SHARE-ALL-FIELD-NAMES. While it is on, a single hash is enough for a layout.
void share_all_field_names(bool on);

}  // namespace cobnut
