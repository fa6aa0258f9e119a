// A query gives an error of one line, or a tree that keeps the promises of query.h and plan.h.
#include "base/text.h"
#include "search/explain/plan.h"
#include "search/query/parse.h"
#include "search/testing/test_schema.h"
#include "types/json/testing/test_json.h"

using namespace cobnut;
using namespace cobnut::search;

namespace {

constexpr Bytes kWords[] = {" ",
                            "cats",
                            "the ",
                            "É",
                            "ß",
                            "’",
                            "東京",
                            "\xff",
                            "(",
                            ")",
                            "|",
                            "-",
                            "~",
                            "*",
                            "%",
                            "\"",
                            "'",
                            "w'",
                            "\\",
                            "@t:",
                            "@t|x:",
                            "@c:{",
                            "@c:{ab",
                            "@t:{a}",
                            "}",
                            "@n:[",
                            "@n:[1 ",
                            "@n>=",
                            "@g:[1 2 3 km]",
                            "]",
                            "1.5e3",
                            "inf",
                            "$p",
                            "$empty",
                            "=>",
                            "=>{$weight:2}",
                            "=>{$slop:",
                            "=>[KNN 2 @v $p",
                            "@v:[VECTOR_RANGE 1 $p]",
                            "=>{$yield_distance_as:d}",
                            "ismissing(@c)"};

void check(const Definition& definition, const QueryNode& node) {
  using Kind = QueryNode::Kind;
  const auto check_field = [&](FieldNumber number, FieldType type) {
    ASSERT(definition.fields.at(number).type == type && !definition.fields[number].no_index);
  };
  const Kind kind = node.kind;
  ASSERT_EQ(node.children.size() > 1, kind == Kind::kAnd || kind == Kind::kOr);
  ASSERT_EQ(node.children.size() == 1, kind == Kind::kNot || kind == Kind::kOptional);
  if (kind == Kind::kTerm || kind == Kind::kTermPattern) {
    ASSERT(node.fields.size() > 0);
    for (const FieldNumber number : node.fields) check_field(number, FieldType::kText);
  }
  if (kind == Kind::kTag || kind == Kind::kTagPattern) check_field(node.field, FieldType::kTag);
  if (kind == Kind::kNumbers) check_field(node.field, FieldType::kNumeric);
  if (kind == Kind::kGeo) check_field(node.field, FieldType::kGeo);
  if (kind == Kind::kVectorRange) {
    ASSERT_EQ(node.vector->vector.size(), definition.fields[node.field].vector.bytes());
  }
  Budget budget;
  ASSERT(!node.pattern.matches("cats", budget) || Bytes("cats").starts_with(node.pattern.prefix()));
  for (const QueryNode& child : node.children) check(definition, child);
}

void try_query(Bytes text) {
  static const Definition kDefinition = defined_by(
      "i SCHEMA t TEXT INDEXEMPTY x TEXT NOINDEX c TAG INDEXMISSING n NUMERIC g GEO "
      "v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2");
  for (const int dialect : {1, 2}) {
    Result<Query> query = parse_query(text, kDefinition, {dialect, {{"p", "12"}, {"empty", ""}}});
    ASSERT(query || query.error().find_first_of("\r\n") == std::string::npos);
    if (!query) continue;
    check(kDefinition, query->root);
    Budget budget;
    for (const std::string& line : plan_lines(*query, kDefinition, budget))
      ASSERT(printable(line) == line);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  for (const Bytes part : {input, input.substr(0, 3), input.substr(0, 5), input.substr(0, 9)}) {
    try_query(part);
    try_query(json::spelled(part, kWords));
  }
  return 0;
}
