// The wrapper by which FT.PROFILE measures an iterator. Owner: the query's thread.
#pragma once

#include "search/explain/profile.h"
#include "search/match/doc_iterator.h"

namespace cobnut::search {

// The result matches and scores exactly as `iterator`, which must not be null.
DocIteratorPtr profiled(DocIteratorPtr iterator, IteratorProfile& profile);

}  // namespace cobnut::search
