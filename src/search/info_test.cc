#include "search/info.h"

#include <doctest/doctest.h>

#include "resp/reply_text.h"
#include "search/index/stats.h"
#include "search/testing/test_schema.h"

namespace cobnut::search {
namespace {

// The lines of the reply with blanks between them, and without the sizes of bulk strings.
std::string info_line(int resp) {
  const Definition definition = defined_by(
      "i PREFIX 1 p: FILTER f NOFREQS STOPWORDS 1 x SCHEMA a AS t TEXT NOSTEM SORTABLE c TAG "
      "v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC IP");
  const IndexState state{.failures = 2, .last_error = "bad", .last_error_key = "p:1"};
  const std::string text = reply_text(
      resp, [&](Reply& reply) { write_info(reply, definition, {.documents = 5}, state); });
  std::string line;
  for (Bytes rest = text; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    if (rest[0] != '$') line.append(rest.substr(0, rest.find('\r'))).append(" ");
  }
  return line;
}

TEST_CASE("FT.INFO: RESP2 has Redis's order, and flags follow the options") {
  const std::string line = info_line(2);
  CHECK(line.starts_with(
      "*70 +index_name i +index_options *1 NOFREQS +index_definition *10 +key_type HASH "
      "+prefixes *1 p: +filter f +default_score 1 +indexes_all false +attributes *3 "
      "*10 +identifier a +attribute t +type TEXT +WEIGHT 1 +SORTABLE +NOSTEM "
      "*8 +identifier c +attribute c +type TAG +SEPARATOR , "
      "*18 +identifier v +attribute v +type VECTOR +algorithm HNSW +data_type INT8 +dim :2 "
      "+distance_metric IP +M :16 +ef_construction :200 +num_docs :5 "));
  CHECK(line.find("+stopwords_list *1 x +dialect_stats") != std::string::npos);
  CHECK(line.find(":2 +last indexing error bad +last indexing error key p:1") != std::string::npos);
}

TEST_CASE("FT.INFO: RESP3 has maps, doubles and a list of flags") {
  const std::string line = info_line(3);
  CHECK(line.starts_with("%35 "));
  CHECK(line.find("%5 +identifier a +attribute t +type TEXT +WEIGHT ,1 +flags *2 +SORTABLE") !=
        std::string::npos);
}

}  // namespace
}  // namespace cobnut::search
