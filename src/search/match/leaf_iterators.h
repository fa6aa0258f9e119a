// The walkers that read a segment. Those of doc_iterator.cc combine them.
#pragma once

#include "search/match/doc_iterator.h"

namespace cobnut::search {

WalkerPtr walk_all(const WalkContext& context);
WalkerPtr walk_postings(const Clause& clause, const Clause::List& list, const WalkContext& context);
WalkerPtr walk_numbers(const Node& node, const WalkContext& context);  // a range or a circle
WalkerPtr walk_neighbours(std::span<const Neighbour> by_serial, const WalkContext& context);

}  // namespace cobnut::search
