#include <doctest/doctest.h>

#include <set>

#include "search/aggregate/order.h"
#include "search/testing/test_aggregate.h"

namespace cobnut::search::aggregation {
namespace {

// A reply in short: [arrays], {maps}, and "_" for null.
std::string take_reply(Bytes& reply) {
  const Bytes line = reply.substr(0, reply.find('\r'));
  reply.remove_prefix(line.size() + 2);
  if (line == "$-1") return "_";
  if (line[0] == '$') return take_reply(reply);
  if (line[0] != '*' && line[0] != '%')
    return std::string(line.substr(line.find_first_not_of(":+,")));
  std::string text;
  for (int64_t left = *parse_int(line.substr(1)) * (line[0] == '%' ? 2 : 1); left > 0; --left)
    text += take_reply(reply) + (left > 1 ? " " : "");
  return line[0] == '%' ? '{' + text + '}' : '[' + text + ']';
}

std::string in_short(Bytes reply) { return take_reply(reply); }

std::string answer(Bytes line, int resp = 2, size_t first = 0, size_t count = SIZE_MAX) {
  FruitFinder finder;
  Budget budget;
  const ResultTable table = table_of(line, finder, budget);
  if (!budget.ok()) return budget.error();
  return in_short(
      reply_text(resp, [&](Reply& to) { write_table(to, table, first, count, budget); }));
}

Selection last_selection(Bytes line) {
  FruitFinder finder;
  Budget budget;
  table_of(line, finder, budget);
  CHECK_MESSAGE(budget.ok(), budget.error());
  return finder.asked;
}

TEST_CASE("an aggregation runs its steps in order") {
  static constexpr const char* kCases[][2] = {
      {"*", "[5 [] [] [] [] []]"},
      {"* LIMIT 0 0", "[5]"},
      {"* LOAD 4 @__key price AS p LIMIT 3 9", "[5 [__key k3 p 0.12345678901234] [__key k4]]"},
      {"* LOAD * APPLY upper(@tags) AS tags LIMIT 1 1",
       "[5 [tags B name banana color yellow price 1]]"},
      {"* ADDSCORES APPLY @__score*@price AS x FILTER @x>20", "[1 [__score 3 price 8 x 24]]"},
      {"* SORTBY 3 @color DESC @price MAX 3",
       "[5 [color yellow price 1] [color yellow] [color red price 3]]"},
      {"* LIMIT 0 1 SORTBY 2 @price DESC", "[5 [price 8]]"},
      {"* GROUPBY 1 @color REDUCE COUNT 0 AS n",
       "[3 [color red n 2] [color yellow n 2] [color _ n 1]]"},
      {"* LOAD 1 color GROUPBY 1 @color GROUPBY 0 REDUCE COUNT 0 AS n APPLY @n*2 AS m",
       "[1 [n 4 m 8]]"},
      {"* LOAD 1 tags APPLY split(@tags) AS t GROUPBY 1 @t REDUCE TOLIST 1 @__key AS k",
       "[3 [t a k [k0]] [t b k [k0 k1]] [t _ k [k2 k3 k4]]]"},
      {"* GROUPBY 0 REDUCE QUANTILE 2 @price 0.5", "[1 [__generated_aliasquantileprice,0.5 1]]"},
      {"* FILTER 0 GROUPBY 0 REDUCE COUNT 0", "[0]"},
#ifdef COBNUT_HAS_STEMMER
      {"apple|swe*|-banana APPLY matched_terms() AS t LIMIT 0 2", "[5 [t [apples sweet]] [t _]]"},
#endif
      {"* APPLY @name AS x", "Property `name` not loaded nor in pipeline"},
      {"* GROUPBY 1 @color SORTBY 1 @price", "Property `price` not loaded nor in pipeline"},
      {"* GROUPBY 2 @color @color", "Property `color` specified more than once"},
      {"* GROUPBY 0 LOAD *", "LOAD cannot be applied after GROUPBY"},
      {"* GROUPBY 0 REDUCE COLLECT 0", "ERR COLLECT is not supported"},
      {"* GROUPBY 0 REDUCE COUNT 1 x", "Unknown argument `x`"},
      {"* REDUCE COUNT 0", "Unknown argument `REDUCE`"},
      {"* LIMIT -1 1", "Bad arguments for LIMIT: Value is outside acceptable bounds"},
  };
  for (const auto& each : kCases) CHECK(answer(each[0]) == std::string(each[1]));
}

TEST_CASE("the reducers of an aggregation") {
  static constexpr const char* kCases[][2] = {
      {"SUM 1 price", "12"},
      {"MIN 1 price", "1"},
      {"MAX 1 price", "8"},
      {"AVG 1 price", "4"},
      {"AVG 1 name", "nan"},
      {"STDDEV 1 price", "3.60555127546"},
      {"QUANTILE 2 price 0", "1"},
      {"QUANTILE 2 price 1", "8"},
      {"COUNT_DISTINCT 1 color", "2"},
      {"TOLIST 1 color", "[red yellow]"},
      {"FIRST_VALUE 1 price", "3"},
      {"FIRST_VALUE 4 name BY price DESC", "cherry"},
      {"RANDOM_SAMPLE 2 price 9", "[3 1 8]"},
  };
  for (const auto& each : kCases) {
    const std::string reducer = each[0], result = each[1];
    CHECK(answer("* FILTER @color GROUPBY 0 REDUCE " + reducer + " AS x") ==
          "[1 [x " + result + "]]");
  }
}

TEST_CASE("the parts of an aggregation give the result of the whole") {
  FruitFinder finder;
  finder.size = 300;
  for (const char* const line :
       {"* LOAD *", "* FILTER @price>1 LIMIT 100 5", "* GROUPBY 0",
        "* LOAD 1 __key SORTBY 3 @color DESC @price LIMIT 58 4",
        "* LOAD 1 tags APPLY split(@tags) AS t GROUPBY 2 @t @color REDUCE FIRST_VALUE 1 @t",
        "* GROUPBY 1 @color REDUCE COUNT 0 REDUCE SUM 1 price",
        "* GROUPBY 1 @color REDUCE MIN 1 price REDUCE MAX 1 price",
        "* ADDSCORES GROUPBY 1 @color REDUCE AVG 1 price REDUCE STDDEV 1 __score",
        "* ADDSCORES GROUPBY 0 REDUCE QUANTILE 2 __score 0.3 REDUCE FIRST_VALUE 3 __key BY __score",
        "* GROUPBY 1 @color REDUCE TOLIST 1 name REDUCE COUNT_DISTINCT 1 price"}) {
    CAPTURE(line);
    Budget budget;
    const auto text_of = [&](const ResultTable& table) {
      return in_short(reply_text(2, [&](Reply& to) { write_table(to, table, budget); }));
    };
    const std::string whole = text_of(table_of(line, finder, budget));
    for (const size_t split : {0, 2, 171, 300})
      CHECK(text_of(table_of_parts(line, split, finder, budget)) == whole);
    CHECK(budget.error() == "");
  }
}

TEST_CASE("a sample of two parts draws from each by its size") {
  FruitFinder finder;
  finder.size = 2000;
  Budget budget;
  const ResultTable table = table_of_parts(
      "* ADDSCORES GROUPBY 0 REDUCE RANDOM_SAMPLE 2 __score 400", 500, finder, budget);
  std::set<double> scores;
  for (const Value score : table.frame().columns[0].values[0].list()) scores.insert(score.number());
  CHECK(scores.size() == 400);
  const auto of_first = std::distance(scores.upper_bound(5 - 500), scores.end());
  CHECK(std::abs(of_first - 100) < 55);  // seven standard deviations
}

TEST_CASE("a hybrid query fuses two rankings") {
  static constexpr const char* kCases[][2] = {
      {"KNN 2 K 1 LIMIT 0 1", "[5 [__key k4 __score 0.0317780580076]]"},
      {"KNN 2 K 1 NOSORT LOAD 1 @__key LIMIT 0 1", "[5 [__key k0]]"},
      {"COMBINE RRF 4 WINDOW 1 CONSTANT 1", "[2 [__key k0 __score 0.5] [__key k4 __score 0.5]]"},
      {"YIELD_SCORE_AS s COMBINE LINEAR 6 ALPHA 1 BETA 10 YIELD_SCORE_AS c LOAD 1 name LIMIT 0 2",
       "[5 [s 1 name lemon c 11] [s 0.2 name sweet apples c 7]]"},
      {"YIELD_SCORE_AS s GROUPBY 0 REDUCE MIN 1 @s AS x", "[1 [x 0.2]]"},
      {"YIELD_SCORE_AS price", "Property `price` already exists"},
      {"COMBINE RRF 2 ALPHA 1", "Unknown argument `ALPHA`"},
      {"RANGE 0", "Missing required argument RADIUS"},
  };
  const std::string start = "SEARCH * VSIM @v ab ";
  for (const auto& each : kCases) CHECK(answer(start + each[0]) == std::string(each[1]));
  CHECK(answer("SEARCH * VSIM @v $x") == "No such parameter `x`");
  CHECK(answer("SEARCH * VSIM @name ab") == "Expected a VECTOR field at `name`");
  CHECK(last_selection(start + "KNN 4 K 99 EF_RUNTIME 7 FILTER 5 x POLICY BATCHES BATCH_SIZE 3")
            .query.starts_with("(x)=>[KNN 20 @v $"));
  CHECK(last_selection(start + "RANGE 4 RADIUS 1e-9 EPSILON 0.5 FILTER x|y")
            .query.ends_with("$EPSILON: 0.5} (x|y)"));
}

TEST_CASE("an aggregation is written in pages") {
  CHECK(answer("* LOAD 1 __key", 2, 4, 2) == "[5 [__key k4]]");
  CHECK(answer("* LOAD 1 __key", 2, 5, 2) == "[0]");
  CHECK(answer("* LOAD 1 __key", 3, 1, 1) ==
        "{attributes [] format STRING results [{extra_attributes {__key k1} values []}] "
        "total_results 5 warning []}");
}

TEST_CASE("an aggregation asks only for the rows that it needs") {
  CHECK(last_selection("* LIMIT 2 3").limit == 5);
  CHECK(last_selection("* SORTBY 1 @price").limit == 10);
  CHECK(last_selection("* LOAD 3 name AS price SORTBY 1 @price").limit == Selection::kAll);
  CHECK(last_selection("* FILTER @price LIMIT 2 3").limit == Selection::kAll);
}

TEST_CASE("rows of an aggregation are sorted stably") {
  std::vector<Value> values;
  std::vector<RowNumber> expected;
  for (RowNumber row = 0; row < 70; ++row) {
    values.emplace_back(row * row * 37 % 11);
    const auto is_larger = [&](RowNumber i) { return values[i].number() > values[row].number(); };
    expected.insert(std::find_if(expected.begin(), expected.end(), is_larger), row);
    for (const size_t kept : {1u, row / 2, row + 1}) {
      Budget budget;
      const SortKey key{values};
      const SortedRows rows({&key, 1}, values.size(), budget, kept);
      CHECK(std::equal(rows.begin(), rows.end(), expected.begin(), expected.begin() + kept));
    }
  }
}

TEST_CASE("an aggregation can end at any checkpoint, and keeps only the memory of its result") {
  struct Deadline final : Budget {
    size_t left = 0;
    void checkpoint() override {
      if (left-- == 0) fail("late");
    }
  };
  FruitFinder finder;
  finder.size = 300;
  for (size_t checkpoints = 0;; ++checkpoints) {
    Deadline budget;
    budget.left = checkpoints;
    const ResultTable table = table_of(
        "* APPLY split(@color,'e') AS c SORTBY 1 @name GROUPBY 1 @c REDUCE COUNT_DISTINCT 1 @__key",
        finder, budget);
    CHECK(table.size() == (budget.ok() ? 5 : 0));
    if (!budget.ok()) continue;
    CHECK(checkpoints > 10);
    CHECK(budget.bytes() < 2000);
    CHECK(table.bytes() < 2000);
    return;
  }
}

}  // namespace
}  // namespace cobnut::search::aggregation
