// Any arguments of FT.SEARCH give an error of one line, or a page of rows.
#include <string>

#include "resp/reply_text.h"
#include "search/run/search.h"
#include "search/snippet/snippets.h"
#include "search/testing/test_index.h"

namespace cobnut::search {
namespace {

constexpr Bytes kQueries[] = {
    "* ", "fig ", "`*=>[KNN 2 @v $a AS d]` PARAMS 2 a a ",
    "`fig | @v:[VECTOR_RANGE 1 $a]=>{$YIELD_DISTANCE_AS:d}` PARAMS 2 a a "};
constexpr Bytes kWords[] = {"LIMIT ",
                            "LIMIT 1 ",
                            "RETURN ",
                            "RETURN 1 ",
                            "RETURN 3 n AS ",
                            "SORTBY ",
                            "SORTBY t ",
                            "SORTBY d ",
                            "DESC ",
                            "AS ",
                            "FILTER n 0 ",
                            "GEOFILTER g 1 1 1 ",
                            "km ",
                            "INKEYS ",
                            "INKEYS 1 ",
                            "INFIELDS 1 ",
                            "NOCONTENT ",
                            "WITHSCORES ",
                            "WITHSORTKEYS ",
                            "DIALECT 3 ",
                            "SCORER ",
                            "TIMEOUT ",
                            "FORMAT ",
                            "PARAMS ",
                            "HIGHLIGHT ",
                            "SUMMARIZE ",
                            "FIELDS 1 ",
                            "TAGS ",
                            "FRAGS ",
                            "LEN ",
                            "SEPARATOR ",
                            "0 ",
                            "1 ",
                            "2 ",
                            "-1 ",
                            "18446744073709551615 ",
                            "t ",
                            "n ",
                            "g ",
                            "v ",
                            "d ",
                            "$..* ",
                            "$[\r\n ",
                            " "};

struct Indexes {
  Indexes() {
    for (const Bytes key : {"0", "1", "2"}) {
      hashes.set(key, "t fig n 1 g 1,1 v b");
      documents.set(key, R"({"t":["fig"],"n":null,"g":"1,1","v":[98]})");
    }
    hashes.publish();
    documents.publish();
    hashes.set("1", "t fig");
    documents.remove("0");
  }

  const std::string schema =
      "SCHEMA t TEXT n NUMERIC g GEO v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
  TestIndex hashes{schema}, documents{"ON JSON " + schema};
};

std::string error_of_search(TestIndex& index, Bytes line) {
  Result<SearchRequest> request =
      parse_search(TestIndex::argv_of(line), index.definition, {.dialect = 2});
  if (!request) return request.error();
  Budget budget;
  const ResultRows found = find_with_snippets(*request, index.definition, index, budget);
  if (!budget.ok()) return budget.error();
  ASSERT(found.total <= 3 && found.rows.size() <= std::min(found.total, request->selection.limit));
  for (const int resp : {2, 3})
    reply_text(resp, [&](Reply& reply) { write_search(reply, *request, found, budget); });
  return "";
}

void try_arguments(const std::string& arguments) {
  static Indexes indexes;
  for (TestIndex* index : {&indexes.hashes, &indexes.documents}) {
    for (const Bytes query : kQueries)
      ASSERT(error_of_search(*index, std::string(query) + arguments).find_first_of("\r\n") ==
             Bytes::npos);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  try_arguments(std::string(input));
  for (const Bytes part : {input, input.substr(0, 2), input.substr(0, 3), input.substr(0, 5)})
    try_arguments(json::spelled(part, kWords));
  return 0;
}

}  // namespace cobnut::search
