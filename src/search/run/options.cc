#include "search/run/options.h"

#include "search/schema/arg_reader.h"

namespace cobnut::search {

bool is_wholeness_option(Bytes arg) {
  constexpr Bytes kWords[] = {"ALLSHARDS", "SOMESHARDS", "CONSISTENT", "INCONSISTENT"};
  return find_name(kWords, arg).has_value();
}

// Only the grammar decides. Redis OM expects the error of dialect 1 for a stop word in a phrase.
bool fits_first_dialect(Bytes query, const Definition& definition, Budget& budget) {
  const QueryOptions options{.dialect = 1, .verbatim = true, .no_stop_words = true};
  return parse_query(query, definition, options, &budget).ok();
}

bool accept_query_option(ArgReader& reader, Selection& selection,
                         std::optional<uint64_t>& timeout_ms) {
  constexpr int64_t kTanhFactorMax = 10'000;
  if (reader.accept("INKEYS")) {
    const std::span<const Bytes> keys = reader.list(kRowsMax);
    selection.in_keys.emplace(keys.begin(), keys.end());
  } else if (reader.accept("TIMEOUT")) {
    timeout_ms = reader.integer(0, INT64_MAX);
  } else if (reader.accept("SCORER")) {
    selection.scorer = reader.arg();
  } else if (reader.accept("BM25STD_TANH_FACTOR")) {
    selection.tanh_factor = static_cast<double>(reader.integer(1, kTanhFactorMax));
  } else if (is_wholeness_option(reader.peek())) {
    reader.arg();
  } else {
    return accept_query_option(reader, selection.options);
  }
  return true;
}

}  // namespace cobnut::search
