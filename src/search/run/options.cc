#include "search/run/options.h"

#include "search/schema/word_reader.h"

namespace cobnut::search {

Result<size_t> parse_query_option(std::span<const Bytes> words, Selection& selection,
                                  std::optional<uint64_t>& timeout_ms) {
  constexpr int64_t kTanhFactorMax = 10'000;
  WordReader reader(words);
  if (reader.accept("INKEYS")) {
    const std::span<const Bytes> keys = reader.list(kRowsMax);
    selection.in_keys.emplace(keys.begin(), keys.end());
  } else if (reader.accept("TIMEOUT")) {
    timeout_ms = reader.integer(0, INT64_MAX);
  } else if (reader.accept("SCORER")) {
    selection.scorer = reader.word();
  } else if (reader.accept("BM25STD_TANH_FACTOR")) {
    selection.tanh_factor = static_cast<double>(reader.integer(1, kTanhFactorMax));
  } else {
    return parse_query_option(words, selection.options);
  }
  if (!reader.ok()) return reader.error();
  return words.size() - reader.left();
}

}  // namespace cobnut::search
