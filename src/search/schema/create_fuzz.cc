// Every definition that is accepted comes back from its canonical arguments. An error is one line.
#include "search/testing/test_schema.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::search;

namespace {

constexpr Bytes kIndexWords[] = {"ON JSON ", "PREFIX 1 ",  "PREFIX 0 ",       "STOPWORDS 2 A ",
                                 "FILTER ",  "SCORE 0.1 ", "LANGUAGE dutch ", "NOHL ",
                                 "SCHEMA ",  " "};
constexpr Bytes kFieldWords[] = {"a TEXT ",
                                 "b TAG ",
                                 "c NUMERIC ",
                                 "AS ",
                                 "TEXT ",
                                 "TAG ",
                                 "GEO ",
                                 "SORTABLE ",
                                 "NOSTEM ",
                                 "NOINDEX ",
                                 "INDEXMISSING ",
                                 "WEIGHT ",
                                 "SEPARATOR ",
                                 "2 ",
                                 " ",
                                 "\n ",
                                 "M 4 ",
                                 "v VECTOR HNSW 8 TYPE INT8 DIM 2 DISTANCE_METRIC IP "};

void try_line(const std::string& line) {
  Result<Definition> definition = parse_create(split_at_blanks(line));
  ASSERT(definition ? survives_round_trip(*definition)
                    : definition.error().find_first_of("\r\n") == std::string::npos);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  for (const Bytes part : {input, input.substr(0, 2), input.substr(0, 4), input.substr(0, 6)}) {
    try_line("i SCHEMA " + std::string(part));
    try_line("i SCHEMA " + json::spelled(part, kFieldWords));
    try_line("i SCHEMA z TEXT " + json::spelled(part, kFieldWords) + "TAG");
    try_line("i " + json::spelled(part, kIndexWords) + "SCHEMA a TAG SORTABLE");
  }
  return 0;
}
