// FT.SEARCH from its arguments to its reply. A vector has one byte here, so "a" and "c" are 4
// apart.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>

#include "resp/reply_text.h"
#include "search/run/candidates.h"
#include "search/run/search.h"
#include "search/testing/test_index.h"
#include "search/text/stemmer.h"

namespace cobnut::search {
namespace {

constexpr char kSchema[] =
    "SCHEMA t TEXT t AS s TEXT SORTABLE c TAG n NUMERIC g GEO "
    "v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";

Result<SearchRequest> request_of(const TestIndex& index, const std::string& line) {
  Result<SearchRequest> request =
      parse_search(TestIndex::argv_of(line), index.definition, {.dialect = 2});
  if (request) request->selection.options.verbatim |= !has_stemmer(Language::kEnglish);
  return request;
}

std::string text_of(const ResultRows& found) {
  std::string text = std::to_string(found.total);
  for (const ResultRow& row : found.rows) {
    text += " " + row.key;
    for (const NamedValue& named : row.values) text += "," + named.name + "=" + named.value.text;
  }
  return text;
}

std::string answer(TestIndex& index, const std::string& line) {
  Result<SearchRequest> request = request_of(index, line);
  if (!request) return request.error();
  request->selection.options.parameters.emplace_back("a", "a");
  Budget budget;
  const ResultRows found = index.find(request->selection, budget);
  return budget.ok() ? text_of(found) : budget.error();
}

struct Case {
  const char *line, *expected;
};

void check_cases(TestIndex& index, std::initializer_list<Case> cases) {
  for (const Case& each : cases) {
    const std::string line = each.line;
    CAPTURE(line);
    CHECK(answer(index, line) == each.expected);
  }
}

void fill(TestIndex& index) {
  index.set("A", "t `pear plum` c x n 3.50 v d g 1,1");
  index.set("B", "t Plum c x n 10 v b g 9,9");
  index.set("C", "t fig c x,y n 10 v c");
  index.set("D", "c y v a");
  index.publish();
}

TEST_CASE("finder: orders, pages and values of hashes") {
  TestIndex index(kSchema);
  fill(index);
  check_cases(index,
              {{"fig", "1 C,t=fig,c=x,y,n=10,v=c"},
               {"plum NOCONTENT", "2 B A"},
               {"* RETURN 0 SCORER DOCSCORE LIMIT 1 2", "4 B C"},
               {"* LIMIT 0 0", "4"},
               {"* LIMIT 9 1", "4"},
               {"pear RETURN 8 n n @n x s AS y __key", "1 A,n=3.5,y=pear plum,__key=A"},
               {"pear SORTBY n", "1 A,n=3.50,t=pear plum,c=x,v=d,g=1,1"},
               {"* NOCONTENT SORTBY n ASC", "4 A B C D"},
               {"* NOCONTENT SORTBY @n DESC", "4 C B A D"},
               {"* NOCONTENT SORTBY t", "4 B C A D"},
               {"* NOCONTENT SORTBY s", "4 C A B D"},
               {"* NOCONTENT SORTBY g DESC", "4 B A D C"},
               {"* NOCONTENT FILTER n (3.5 inf GEOFILTER g 9 9 1 km", "1 B"},
               {"plum NOCONTENT INKEYS 3 A C Z", "1 A"},
               {"`*=>[KNN 1 @v $a]`", "1 D,__v_score=0,c=y,v=a"},
               {"`*=>[KNN 0 @v $a]`", "0"},
               {"`@c:{x}=>[KNN 2 @v $a AS d]` RETURN 1 d", "2 B,d=1 C,d=4"},
               {"`*=>[KNN 3 @v $a]` NOCONTENT SORTBY s LIMIT 0 2", "3 C B"},
               {"`@v:[VECTOR_RANGE 4 $a]=>{$YIELD_DISTANCE_AS:d} | pear` RETURN 1 d SORTBY d DESC",
                "4 C,d=4 B,d=1 D,d=0 A"}});
}

TEST_CASE("finder: values of JSON documents") {
  TestIndex index(
      "ON JSON SCHEMA $.c[*] AS c TAG $.n AS n NUMERIC $.v[*] AS v VECTOR FLAT 6 TYPE UINT8 DIM 1 "
      "DISTANCE_METRIC L2");
  index.set("A", R"({"c":["x","y"],"n":2.0})");
  index.set("B", R"({"n":[null,1,5],"b":true,"i":9007199254740993,"v":[[1],[99]]})");
  index.publish();
  check_cases(index, {{"@c:{y} SORTBY n", R"(1 A,n=2,$={"c":["x","y"],"n":2.0})"},
                      {"@c:{y} DIALECT 3", R"(1 A,$=[{"c":["x","y"],"n":2.0}])"},
                      {"@c:{y} RETURN 3 c $.c $.z", R"(1 A,c=x,$.c=["x","y"])"},
                      {"@c:{y} RETURN 3 c n $.z DIALECT 3", R"(1 A,c=["x","y"],n=[2.0])"},
                      {"* SORTBY n RETURN 3 b $.b $.i", "2 B,$.b=1,$.i=9007199254740993 A"},
                      {"`*=>[KNN 5 @v $a AS d]` RETURN 1 d", "1 B,d=4"}});
  CHECK(answer(index, "* RETURN 1 $[").starts_with("ERR "));
}

TEST_CASE("finder: bad arguments") {
  TestIndex index(kSchema);
  check_cases(
      index, {{"* NOCONTENT a\nb", "Unknown argument `a\\nb` at position 2 for <main>"},
              {"* LIMIT 0 -1", "Bad arguments for LIMIT: Value is outside acceptable bounds"},
              {"* LIMIT 0 1000001", "LIMIT exceeds maximum of 1000000"},
              {"* RETURN 2 a", "Bad arguments for RETURN: Expected an argument, but none provided"},
              {"* RETURN 4097", "Bad arguments for RETURN: Value is outside acceptable bounds"},
              {"* RETURN 2 a AS", "RETURN path AS name - must be accompanied with NAME"},
              {"* SORTBY x", "Property `x` not loaded nor in schema"},
              {"* FILTER t 1 2", "Field 't' is not a numeric field"},
              {"* TIMEOUT", "Bad arguments for TIMEOUT: Expected an argument, but none provided"},
              {"* SCORER x", "No such scorer x"},
              {"* SCORER HAMMING", "ERR HAMMING is not supported"},
              {"* withpayloads", "ERR WITHPAYLOADS is not supported"}});
}

TEST_CASE("finder: replies in both protocols") {
  TestIndex index(kSchema);
  fill(index);
  const SearchRequest request =
      *request_of(index, "fig WITHSCORES SCORER DOCSCORE WITHSORTKEYS SORTBY n RETURN 1 t");
  Budget budget;
  const ResultRows rows = index.find(request.selection, budget);
  const auto written = [&](int resp) {
    std::string text =
        reply_text(resp, [&](Reply& reply) { write_search(reply, request, rows, budget); });
    std::erase(text, '\r');
    std::replace(text.begin(), text.end(), '\n', ' ');
    return text;
  };
  CHECK(written(2) == "*5 :1 $1 C $1 1 $3 #10 *2 $1 t $3 fig ");
  CHECK(written(3) ==
        "%5 +attributes *0 +format +STRING +results *1 %5 +id $1 C +score ,1 +sortkey $3 #10 "
        "+extra_attributes %1 $1 t $3 fig +values *0 +total_results :1 +warning *0 ");
}

TEST_CASE("finder: a changed row is tested again, and the next match replaces it") {
  TestIndex index(kSchema);
  fill(index);
  index.set("A", "c x n 11 v e");
  index.set("B", "c z n 10 v b");
  index.set("D", "{}");
  check_cases(index, {{"@c:{x} SORTBY n LIMIT 0 2 RETURN 1 n", "2 C,n=10 A,n=11"},
                      {"@c:{y} NOCONTENT SORTBY t", "1 C"},
                      {"plum NOCONTENT", "0"},
                      {"`@c:{x|y}=>[KNN 2 @v $a AS d]` RETURN 1 d", "2 C,d=4 A,d=16"},
                      {"`@c:{x}=>[KNN 1 @v $a]` NOCONTENT LIMIT 0 1", "1 C"},
                      {"`@v:[VECTOR_RANGE 9 $a]` NOCONTENT SORTBY n", "2 B C"}});
}

TEST_CASE("finder: only returned rows count as used, and they count in the budget") {
  TestIndex index(kSchema);
  fill(index);
  CHECK(answer(index, "* SORTBY t NOCONTENT LIMIT 1 2") == "4 C A");
  CHECK(index.uses == 2);
  CHECK(index.looks == 4);

  index.set("E", "c big x " + std::string(100'000, 'x'));
  index.publish();
  const Selection selection = request_of(index, "@c:{big} SORTBY c")->selection;
  Budget budget;
  const ResultRows found = index.find(selection, budget);
  CHECK(budget.bytes() == found.rows.at(0).bytes());
  budget.take(Budget::kBytesMax - 150'000);
  index.find(selection, budget);
  CHECK(!budget.ok());
}

// No two keys have the same text, number or distance.
void fill_at_random(TestIndex& index, std::mt19937& random) {
  for (int i = 0; i < 150; i++) {
    const auto unique = [&] { return std::to_string(random() % 1000 * 1000 + i); };
    std::string content = "c x t " + unique();
    content += " n " + unique() + " v " + static_cast<char>('a' + i * 7 % 150);
    index.set(std::to_string(i), content);
  }
  index.publish();
}

constexpr const char* kOrderedQueries[] = {
    "@c:{x} SORTBY n",
    "@c:{x} SORTBY t DESC",
    "@c:{x} SORTBY s",
    "`@c:{x}=>[KNN 12 @v $a]`",
    "`@c:{x} @v:[VECTOR_RANGE 9000 $a]=>{$YIELD_DISTANCE_AS:d}` SORTBY d DESC",
    "`@c:{x}=>[KNN 9 @v $a]` SORTBY n"};

TEST_CASE("finder: keys that leave behind a snapshot give the rows of a fresh one") {
  std::mt19937 random(1);
  for (const std::string line : kOrderedQueries) {
    for (const unsigned percent : {10, 50, 95}) {
      TestIndex index(kSchema);
      fill_at_random(index, random);
      for (int i = 0; i < 150; i++) {
        if (random() % 100 >= percent) continue;
        index.remove(std::to_string(i));
        if (i % 3 != 0) index.set(std::to_string(i), i % 3 == 1 ? "c y v a" : "c x n bad");
      }
      const auto rows = [&] {
        const std::string text = answer(index, line);
        REQUIRE(text[0] <= '9');
        return text.substr(std::min(text.size(), text.find(' ')));
      };
      const std::string behind = rows();
      index.publish();
      CAPTURE(line);
      CHECK(behind == rows());
    }
  }
}

TEST_CASE("finder: the merged rows of three nodes equal those of one") {
  std::mt19937 random(2);
  TestIndex index(kSchema);
  fill_at_random(index, random);
  Slots nodes[3];
  for (size_t slot = 0; slot < kSlots; slot++) nodes[slot % 3].set(slot);
  Budget budget;
  for (const std::string line : kOrderedQueries) {
    for (const char* page : {"0 0", "0 1", "5 3", "2 200"}) {
      const Selection whole = request_of(index, line + " PARAMS 2 a a LIMIT " + page)->selection;
      Selection part = whole;
      part.is_part = true;
      std::vector<ResultRows> parts;
      for (const Slots& slots : nodes) parts.push_back(index.find(part, budget, &slots));
      if (whole.limit == 200) parts.push_back(parts[0]);
      CHECK(text_of(merge_rows(whole, parts, budget)) == text_of(index.find(whole, budget)));
    }
  }
  CHECK(budget.ok());
}

TEST_CASE("finder: candidates for an equality include the failed documents") {
  TestIndex index(kSchema);
  index.set("F", "n bad");
  fill(index);
  const auto candidates = [&](Bytes name, Bytes value) -> std::string {
    const std::optional<uint16_t> field = field_for_equality(index.definition, name, value);
    if (!field) return "no field";
    Budget budget;
    const std::vector<KeyId> ids = equality_candidates(index.definition, index.index.snapshot(),
                                                       *field, value, TestIndex::kNow, budget);
    std::string keys;
    for (const Bytes key : {"A", "B", "C", "D", "F"}) {
      if (std::binary_search(ids.begin(), ids.end(), id_of(Key(key)))) keys += key;
    }
    return keys;
  };
  CHECK(candidates("n", "+010.0") == "BCF");
  CHECK(candidates("c", "Y") == "CDF");
  for (const Bytes value : {"x,y", "-1.0", "", " "}) CHECK(candidates("c", value) == "no field");
  CHECK(candidates("n", "x") == "no field");
  CHECK(candidates("t", "fig") == "no field");
}

}  // namespace
}  // namespace cobnut::search
