#include <doctest/doctest.h>

#include "base/numbers.h"
#include "search/query/parse.h"
#include "search/schema/arg_reader.h"
#include "search/testing/test_schema.h"
#include "search/text/stemmer.h"

namespace cobnut::search {
namespace {

const Definition& schema() {
  static const Definition kSchema = defined_by(
      "i SCHEMA t TEXT u TEXT NOSTEM INDEXEMPTY x TEXT NOINDEX c TAG INDEXMISSING "
      "k TAG CASESENSITIVE INDEXEMPTY n NUMERIC g GEO v VECTOR HNSW 6 TYPE FLOAT16 DIM 1 "
      "DISTANCE_METRIC L2");
  return kSchema;
}

std::string text_of(const TermPattern& pattern) {
  constexpr const char* kNames[] = {"prefix", "suffix", "infix", "wildcard", "fuzzy"};
  return kNames[static_cast<int>(pattern.kind)] + std::string(pattern.distance, '%') + "(" +
         pattern.text + ")";
}

std::string text_of(std::initializer_list<double> numbers) {
  std::string text;
  for (const double number : numbers) text += (text.empty() ? "[" : " ") + format_double(number);
  return text + "]";
}

std::string text_of(const QueryNode& node);

std::string without_attributes(const QueryNode& node) {
  using Kind = QueryNode::Kind;
  const std::string field = schema().fields[node.field].name + ":";
  const auto scope = [&] {
    return node.fields.size() == 1 ? schema().fields[*node.fields.begin()].name + ":" : "";
  };
  std::string children;
  for (const QueryNode& child : node.children) {
    if (!children.empty()) children += node.kind == Kind::kOr ? '|' : ' ';
    children += text_of(child);
  }
  switch (node.kind) {
    case Kind::kNothing:
      return "nothing";
    case Kind::kAll:
      return "*";
    case Kind::kAnd:
    case Kind::kOr:
      return "(" + children + ")";
    case Kind::kNot:
      return "-" + children;
    case Kind::kOptional:
      return "~" + children;
    case Kind::kTerm:
      return scope() + node.term;
    case Kind::kTermPattern:
      return scope() + text_of(node.pattern);
    case Kind::kTag:
      return field + node.term;
    case Kind::kTagPattern:
      return field + text_of(node.pattern);
    case Kind::kNumbers:
      return field + text_of({node.numbers.min, node.numbers.max});
    case Kind::kGeo:
      return field +
             text_of({node.circle.longitude, node.circle.latitude, node.circle.radius_meters});
    case Kind::kMissing:
      return field + "missing";
    case Kind::kVectorRange:
      return field + text_of({node.vector->radius, node.vector->epsilon}) +
             node.vector->distance_name;
  }
  return "";
}

// After a node, "/" gives its slop, ">" says that it is in order, and "^" gives its weight.
std::string text_of(const QueryNode& node) {
  std::string text = without_attributes(node);
  if (node.slop != QueryNode::kAnySlop) text += "/" + to_text(node.slop);
  if (node.in_order) text += ">";
  if (node.weight != 1) text += "^" + format_double(node.weight);
  std::replace(text.begin(), text.end(), kStemMark, '+');
  return text;
}

std::string parsed(Bytes text, Bytes arguments) {
  QueryOptions options;
  const std::vector<Bytes> words = split_at_blanks(arguments);
  ArgReader reader(words);
  while (reader.left() > 0) REQUIRE(accept_query_option(reader, options));
  if (!reader.ok()) return reader.error().message;
  Result<Query> query = parse_query(text, schema(), options);
  if (!query) return query.error();
  if (!query->knn) return text_of(query->root);
  const VectorQuery& knn = *query->knn;
  return text_of(query->root) + " k=" + to_text(knn.k) + " ef=" + to_text(knn.ef_runtime) + " " +
         knn.distance_name;
}

struct Example {
  const char *query, *outcome;
};

void check(Bytes arguments, std::initializer_list<Example> examples) {
  for (const Example& example : examples) {
    INFO(std::string(example.query));
    CHECK(parsed(example.query, arguments) == std::string(example.outcome));
  }
}

TEST_CASE("query: what all dialects share") {
  for (const Bytes arguments : {"VERBATIM", "VERBATIM DIALECT 2", "VERBATIM DIALECT 4"}) {
    check(arguments,
          {
              {" * ", "*"},
              {"", "nothing"},
              {"the -a", "nothing"},
              {"ÉCOLE,the b\\-c", "(école b-c)"},
              {"b’s — Maß", "((b’s|(b s)) mass)"},
              {"東京 東京都", "(東京 (東京都|(東京 京都)/0>))"},
              {"\"東京 b’s\"", "(東京 京 b s)/0>"},
              {"-@c:{b} -@c:{b} -@c:{c}", "(-c:b -c:c)"},
              {"b-c ~d", "(b -c ~d)"},
              {"3.14 5th b.5", "(3.14 5th b 5)"},
              {"b (c (d|e))", "(b c (d|e))"},
              {"(b|c)|(d|e)", "(b|c|(d|e))"},
              {"\"B of c\"", "(b c)/0>"},
              {"Ab* *cd *ef* g*", "(prefix(ab) suffix(cd) infix(ef) nothing)"},
              {"%b% %%%c%%%", "(fuzzy%(b) fuzzy%%%(c))"},
              {"@t:(b|-c) @u|t:d @x:e", "((t:b|-t:c) d nothing)"},
              {"(@t:(the)) @c:{the}", "c:the"},
              {"@c:{ New  York | b\\}c | -1.5 | *De* }", "(c:new york|c:b}c|c:-1.5|c:infix(de))"},
              {"-@k:{Ab}@k:{Cd*}", "(-k:Ab k:prefix(Cd))"},
              {"@n:[-inf +inf] @n:[-.5, 1.7E+3]", "(n:[-inf inf] n:[-0.5 1700])"},
              {"@n:[(1 (2]", "n:[1.0000000000000002 1.9999999999999998]"},
              {"@n:[(inf inf]", "n:[inf -inf]"},
              {"@g:[-1.5 2 3 KM]", "g:[-1.5 2 3000]"},
              {"(b c)=>{$weight: 0.5; $slop: 2; $inorder: true;} d", "((b c)/2>^0.5 d)"},
              {"b)", "Syntax error at offset 1 near b"},
              {"(b cd", "Syntax error at offset 3 near cd"},
              {"@c:{b-c}", "Syntax error at offset 5 near b"},
              {"@c:{}", "Syntax error at offset 4 near c"},
              {"@n:[1 nan]", "Syntax error at offset 6 near nan"},
              {"@g:[1 90 3 m]", "Invalid GeoFilter lat/lon"},
              {"@g:[1 2 3 yd]", "Invalid GeoFilter unit"},
              {"@g:[WITHIN $p]", "ERR GEOSHAPE is not supported"},
              {"b=>{$weight:-1}", "Invalid value (-1) for `weight`"},
              {"b=>{$epsilon:1}", "Invalid attribute epsilon"},
              {"b=>{$phonetic:true}", "ERR PHONETIC is not supported"},
          });
  }
}

TEST_CASE("query: dialect 1") {
  check("VERBATIM PARAMS 2 p 12", {
                                      {"b c | \"d\" e", "(((b c)|d) e)"},
                                      {"@c:{b} @c:{c} | @c:{d}", "(c:b (c:c|c:d))"},
                                      {"-b c", "-(b c)"},
                                      {"@t:'b c'", "(t:b t:c)"},
                                      {"@t:b|c|@u:d", "(t:b|t:c|u:d)"},
                                      {"@t:(@n:[0 1])", "n:[0 1]"},
                                      {"@z:b @z:{b} @c:[1 2]", "(nothing nothing nothing)"},
                                      {"@t:\"the b\"", "Syntax error at offset 4 near the"},
                                      {"(*)", "Syntax error at offset 1 near "},
                                      {"$p", "Syntax error at offset 0 near p"},
                                      {"*=>[KNN 1 @v $p]", "Syntax error at offset 1 near "},
                                  });
}

TEST_CASE("query: dialect 2") {
  check("VERBATIM DIALECT 2 PARAMS 6 p 12 none  w B-c",
        {
            {"b c | \"d\" e", "((b c)|(d e))"},
            {"-b c", "(-b c)"},
            {"@t:b c|d", "((t:b c)|d)"},
            {"'the b-c'", "(b c)/0>"},
            {"b's c<d", "(b s c d)"},
            {"w'B?c*' @k:{w'$w'}", "(wildcard(b?c*) k:wildcard(B-c))"},
            {"$w $w* %$w% @c:{$w}", "((b-c|(b c)) prefix(b-c) fuzzy%(b-c) c:b-c)"},
            {"@c:{\"b@c.d\" | \"e-\"*}", "(c:b@c.d|c:prefix(e-))"},
            {"'' @k:{\"\"|$none}", "(u: (k:|k:))"},
            {"@n:[-$p $p] @n:[5]", "(n:[-12 12] n:[5 5])"},
            {"@n==1 @n != 2 @n>=$p @n<1",
             "(n:[1 1] -n:[2 2] n:[12 inf] n:[-inf 0.9999999999999999])"},
            {"-ismissing(@c) ismissing", "(-c:missing ismissing)"},
            {"ismissing(@t)", "'ismissing' requires field 't' to be defined with 'INDEXMISSING'"},
            {"@c:{''}",
             "Use `INDEXEMPTY` in field creation in order to index and query for empty strings"},
            {"b @z:{c}", "Unknown field at offset 2 near z"},
            {"@n:{c}", "Expected a TAG field at offset 0 near n"},
            {"@t:(@n:[0 1])", "Syntax error at offset 4 near n"},
            {"$q", "No such parameter `q`"},
            {"@n:[$w 1]", "Invalid numeric value (B-c) for parameter `w`"},
        });
}

TEST_CASE("query: vectors") {
  CHECK(parsed("*=>[KNN 1 @v $nan]", "DIALECT 2 PARAMS 2 nan \xff\xff") ==
        "ERR the query vector has an element that is not a number or too large");
  check("DIALECT 2 PARAMS 4 p 12 long 123",
        {
            {"(*)=>[KNN 3 @v $p]", "* k=3 ef=64 __v_score"},
            {"@c:{b}=>[knn $p @v $p EF_RUNTIME $long HYBRID_POLICY BATCHES AS d]",
             "c:b k=12 ef=123 d"},
            {"*=>[KNN 0 @v $p]=>{$YIELD_DISTANCE_AS: d; $EF_RUNTIME: 5}", "* k=0 ef=5 d"},
            {"@v:[VECTOR_RANGE 0.2 $p]=>{$yield_distance_as: d; $epsilon: 0.5} @c:{b}",
             "(v:[0.2 0.5]d c:b)"},
            {"*=>[KNN -1 @v $p]", "Invalid value (-1) for `KNN`"},
            {"*=>[KNN 1 @n $p]", "Expected a VECTOR field at offset 10 near n"},
            {"*=>[KNN 1 @v 12]", "Syntax error at offset 13 near 12"},
            {"*=>[KNN 1 @v $p] b", "Syntax error at offset 17 near b"},
            {"*=>[KNN 1 @v $p AS n]", "Property `n` already exists in schema"},
            {"@v:[VECTOR_RANGE 1 $p]=>{$yield_distance_as:d}=>[KNN 1 @v $p AS d]",
             "Property `d` specified more than once"},
            {"*=>[KNN 1 @v $long]",
             "Error parsing vector similarity query: query vector blob size (3) does not match "
             "index's expected size (2)."},
        });
}

TEST_CASE("query: stems, and the options of the command") {
#ifdef COBNUT_HAS_STEMMER
  CHECK(parsed("cats|run", "") == "((cats|t:+cat|t:cat)|(run|t:+run))");
  CHECK(parsed("kinder", "LANGUAGE german") == "(kinder|t:+kind|t:kind)");
#else
  CHECK(parsed("cats|run", "")
            .starts_with("ERR this server was built without libstemmer for english"));
#endif
  CHECK(parsed("@u:cats \"dogs\"", "") == "(u:cats dogs)");
  CHECK(parsed("b @t:c", "INFIELDS 2 u z") == "(u:b nothing)");
  CHECK(parsed("the b \"c d\"", "VERBATIM NOSTOPWORDS SLOP 3 INORDER") == "(the b (c d)/0>)/3>");
  CHECK(parsed("b", "DIALECT 5") == "DIALECT requires a non negative integer >=1 and <= 4");
  CHECK(parsed("b", "PARAMS 1 p") == "Parameters must be specified in PARAM VALUE pairs");
  CHECK(parsed("b", "PARAMS 4 p 1 p 2") == "Duplicate parameter `p`");
  CHECK(parse_number_range("(1", "+inf")->min > 1);
  CHECK(parse_number_range("1", "x").error() == "Bad upper range: x");
  CHECK(parse_geo_circle("1", "2", "x", "m").error() == "Invalid GeoFilter radius");
}

std::string times(size_t count, Bytes part) {
  std::string text;
  while (count-- > 0) text += part;
  return text;
}

TEST_CASE("query: its size, depth, nodes and parameters have limits") {
  CHECK(parsed(times(kQueryDepthMax, "(") + "b" + times(kQueryDepthMax, ")"), "VERBATIM") == "b");
  for (const Bytes opening : {"(", "-", "~", "@t:"}) {
    CHECK(parsed(times(kQueryDepthMax + 1, opening), "") ==
          "ERR the query is nested more than 128 levels deep");
  }
  CHECK(parsed(std::string(kQueryBytesMax + 1, 'b'), "") ==
        "ERR the query is longer than 1048576 bytes");
  CHECK(parsed(times(kQueryNodesMax, "cats "), "VERBATIM") ==
        "ERR the query has more than 100000 terms, fields and operators");
  CHECK(parsed("$p", "DIALECT 2 PARAMS 2 p " + std::string(kParameterBytesMax + 1, 'b')) ==
        "ERR the query uses more than 4194304 bytes of parameters");
}

TEST_CASE("query: a long one ends when its budget fails") {
  struct Impatient : Budget {
    void checkpoint() override { fail("too late"); }
  };
  for (const Bytes part : {"cats ", "the ", ","}) {
    Impatient budget;
    CHECK(parse_query(times(1000, part), schema(), {.verbatim = true}, &budget).error() ==
          "too late");
  }
}

}  // namespace
}  // namespace cobnut::search
