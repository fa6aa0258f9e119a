// No request harms the parsers or the pipeline, wherever its budget ends. Nor does a damaged part.
#include "search/testing/test_aggregate.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::search;

namespace {

void try_request(Bytes line, size_t room) {
  aggregation::FruitFinder finder;
  Budget budget;
  budget.take(Budget::kBytesMax - room);
  const ResultTable table = aggregation::table_of(line, finder, budget);
  ASSERT(budget.ok() || table.size() == 0);
  ASSERT(budget.error().find_first_of("\r\n") == Bytes::npos);
  reply_text(3, [&](Reply& reply) { write_table(reply, table, budget); });
}

// Pairs of bytes say which bytes of each master's part to replace.
void try_parts(Bytes line, Bytes damage, size_t room) {
  aggregation::FruitFinder finder;
  Budget budget;
  budget.take(Budget::kBytesMax - room);
  const ResultTable table =
      table_of_parts(line, 2, finder, budget, [&](aggregation::PartialResult& part) {
        for (size_t i = 0; i + 1 < damage.size() && !part.batches.empty(); i += 2)
          part.batches[0][static_cast<uint8_t>(damage[i]) % part.batches[0].size()] = damage[i + 1];
      });
  reply_text(3, [&](Reply& reply) { write_table(reply, table, budget); });
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const std::vector<Bytes> kWords = aggregation::argv_of(
      "LOAD APPLY FILTER SORTBY LIMIT GROUPBY REDUCE AS MAX BY DESC TOLIST FIRST_VALUE WITHCURSOR "
      "KNN K RANGE RADIUS COMBINE RRF LINEAR WINDOW YIELD_SCORE_AS POLICY * 0 1 2 @price @color");
  constexpr Bytes kSteps[] = {" LOAD *",
                              " LOAD 3 tags AS color",
                              " APPLY split(@color,'e') AS color",
                              " APPLY matched_terms() AS price",
                              " APPLY @price/0 AS price",
                              " FILTER @price>1",
                              " SORTBY 3 @color DESC @price",
                              " SORTBY 1 @price MAX 2",
                              " LIMIT 1 3",
                              " LIMIT 0 0",
                              " GROUPBY 1 @color REDUCE STDDEV 1 @price AS price",
                              " GROUPBY 2 @color @price",
                              " GROUPBY 1 @color REDUCE TOLIST 1 @price AS price",
                              " GROUPBY 1 @price REDUCE RANDOM_SAMPLE 2 @color 2 AS color",
                              " GROUPBY 0 REDUCE QUANTILE 2 @price 1 AS price",
                              " GROUPBY 0 REDUCE FIRST_VALUE 3 @color BY @price AS color"};
  const Bytes input(reinterpret_cast<const char*>(data), size);
  constexpr size_t kPlenty = 1 << 20;
  std::string args;
  for (const uint8_t byte : input) (args += ' ') += kWords[byte % kWords.size()];
  const std::string steps = json::spelled(input.substr(0, 5), kSteps);
  for (const std::string start : {"apple", "SEARCH apple YIELD_SCORE_AS s VSIM @v ab"}) {
    try_request(start + ' ' + std::string(input), kPlenty);
    try_request(start + args, kPlenty);
    try_request(start + steps, kPlenty);
    if (size > 0) try_request(start + steps, data[size - 1] * 32);
  }
  if (size < 5) return 0;
  try_parts("*" + steps, input.substr(5, 4), kPlenty);
  try_parts("*" + steps, {}, data[size - 1] * 32);
  return 0;
}
