// The iterators that read a segment. Those of doc_iterator.cc combine them.
#pragma once

#include "search/match/doc_iterator.h"

namespace cobnut::search {

DocIteratorPtr iterate_all(const IteratorContext& context);
DocIteratorPtr iterate_postings(const Clause& clause, const Clause::List& list,
                                const IteratorContext& context);
DocIteratorPtr iterate_numbers(const QueryNode& node,
                               const IteratorContext& context);  // a range or a circle
DocIteratorPtr iterate_neighbours(std::span<const Neighbour> by_serial,
                                  const IteratorContext& context);

}  // namespace cobnut::search
