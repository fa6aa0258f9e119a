// The options that FT.SEARCH and FT.AGGREGATE share. Any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "search/run/selection.h"

namespace cobnut::search {

// With these arguments valkey-search demands a whole result, or allows a partial one. Ours are
// whole.
bool is_wholeness_option(Bytes arg);

// Whether a query without DIALECT can have dialect 1. Valkey's clients name none, and mean 2.
bool fits_first_dialect(Bytes query, const Definition& definition, Budget& budget);

// Reads TIMEOUT, SCORER, BM25STD_TANH_FACTOR, INKEYS, a wholeness option or one of query/parse.h
// from the start of `reader`. False: the next argument is none of these.
bool accept_query_option(ArgReader& reader, Selection& selection,
                         std::optional<uint64_t>& timeout_ms);

}  // namespace cobnut::search
