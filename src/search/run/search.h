// The arguments and the reply of FT.SEARCH. A Finder turns the request's selection into rows.
// Owner: the query's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "search/run/selection.h"
#include "search/snippet/snippet_options.h"

namespace cobnut {
class Reply;
}

namespace cobnut::search {

struct Definition;

struct SearchRequest {
  Selection selection;
  std::optional<uint64_t> timeout_ms;
  bool with_content = true, with_sort_keys = false;
  bool has_raw_sort_keys = false;  // numbers are marked as texts
  SnippetOptions snippets = {};
};

// `args` follow the index's name. The query's text is checked by the Finder.
Result<SearchRequest> parse_search(std::span<const Bytes> args, const Definition& definition,
                                   const QueryOptions& defaults);

// It calls Budget::step() between rows, and writes the whole reply even if that fails.
void write_search(Reply& reply, const SearchRequest& request, const ResultRows& rows,
                  Budget& budget);

// What FT.SEARCH and FT.AGGREGATE write around their rows. In RESP2 a row has `row_parts` elements.
void begin_results(Reply& reply, uint64_t total, size_t rows, size_t row_parts);
void end_results(Reply& reply, uint64_t total);

}  // namespace cobnut::search
