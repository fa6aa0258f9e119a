// The options that FT.SEARCH and FT.AGGREGATE share. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "search/run/selection.h"

namespace cobnut::search {

// Reads TIMEOUT, SCORER, BM25STD_TANH_FACTOR, INKEYS or an option of query/parse.h from the start
// of `words`. Returns how many words it has, or 0 if it is none of these.
Result<size_t> parse_query_option(std::span<const Bytes> words, Selection& selection,
                                  std::optional<uint64_t>& timeout_ms);

}  // namespace cobnut::search
