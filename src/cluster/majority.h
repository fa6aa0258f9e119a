// Defines the size of a majority, for the voters of the bus and for the witnesses of a roster.
// state/voters.h says who the voters are. Any thread.
#pragma once

#include <cstddef>

namespace cobnut::cluster {

// Returns the smallest number of nodes that is more than half of `nodes`. Any two subsets of that
// size share a node.
constexpr size_t majority_of(size_t nodes) { return nodes / 2 + 1; }

}  // namespace cobnut::cluster
