#include "store_protocol/cell_equality.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace cobnut {
namespace {

using CellPair = std::pair<Bytes, Bytes>;

TEST_CASE("cells are the same in any spelling of a number or a document") {
  for (const CellPair& pair : std::initializer_list<CellPair>{
           {"", ""},
           {"\xff{", "\xff{"},
           {"10", "10.00"},
           {"-0.0", "0"},
           {"+.50", "5e-1"},
           {"1e+20", "100000000000000000000"},
           {R"({"a":1,"b":[true,null,"\u00e4"]})", R"( {"b": [true, null, "ä"], "a": 1.0} )"},
           {R"({"a":1,"a":2})", R"({"a":2})"},
           {"[19.90, 120000000000000000000000000000]", "[19.9,1.2e29]"},
           {R"("\/")", R"("/")"}}) {
    CAPTURE(pair.first);
    CHECK(is_same_cell(pair.first, pair.second));
    CHECK(is_same_cell(pair.second, pair.first));
  }
}

TEST_CASE("cells differ in any digit, member or byte") {
  const std::string deep = std::string(5'000, '[') + std::string(5'000, ']'), spaced = deep + " ";
  for (const CellPair& pair :
       std::initializer_list<CellPair>{{"", " "},
                                       {"", "0"},
                                       {".", "0"},
                                       {"1e", "1"},
                                       {"1", "-1"},
                                       {"10", "1"},
                                       {"0.1", "0.10000000000000000001"},
                                       {"[9007199254740993]", "[9007199254740992]"},
                                       {"[123456789012345678901]", "[1.2345678901234568e20]"},
                                       {"[1,2]", "[2,1]"},
                                       {"[]", "{}"},
                                       {"1", R"("1")"},
                                       {"1,2", "1, 2"},
                                       {"1] [2", "1] [3"},
                                       {"[tru]", "[ tru]"},
                                       {R"({"a":null})", "{}"},
                                       {"a b", "a  b"},
                                       {deep, spaced}}) {
    CAPTURE(pair.first.substr(0, 40));
    CHECK_FALSE(is_same_cell(pair.first, pair.second));
    CHECK_FALSE(is_same_cell(pair.second, pair.first));
  }
}

}  // namespace
}  // namespace cobnut
