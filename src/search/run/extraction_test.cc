// What search/document copies from real keys.
#include <doctest/doctest.h>

#include <string>

#include "base/numbers.h"
#include "search/testing/test_index.h"
#include "search/testing/test_vectors.h"
#include "search/vector/exact.h"

namespace cobnut::search {
namespace {

Document document_of(TestIndex& index, Bytes content) {
  index.set("key", content);
  return index.extract("key");
}

std::string text_of(const Field& field, FieldValue value) {
  if (value.is_null) return "null";
  if (field.type == FieldType::kNumeric) return format_double(value.number());
  if (field.type != FieldType::kGeo) return std::string(value.bytes);
  return format_double(value.longitude()) + "/" + format_double(value.latitude());
}

struct Case {
  std::string content, expected;
};

void check_cases(const std::string& options, std::initializer_list<Case> cases) {
  TestIndex index(options);
  for (const auto& [content, expected] : cases) {
    const Document document = document_of(index, content);
    std::string text = document.kind == Document::Kind::kRemoved ? "removed" : document.error;
    for (const FieldValue value : document.values) {
      const Field& field = index.definition.fields[value.field];
      text += field.name + "=" + text_of(field, value) + ";";
    }
    CHECK(text == expected);
    CHECK((document.kind == Document::Kind::kFailed) == !document.error.empty());
  }
}

TEST_CASE("extraction: the fields of hashes") {
  check_cases(
      "SCHEMA t TEXT t AS c TAG n NUMERIC g GEO v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC "
      "L2",
      {{"n 12 t A,b x y", "t=A,b;c=A,b;n=12;"},
       {"t 7 n -inf v abcd", "t=7;c=7;n=-inf;v=abcd;"},
       {"x y", ""},
       {"g `1.5, -2`", "g=1.5/-2;"},
       {"g `1 2`", "g=1/2;"},
       {"g 1,86", "Invalid geo string in field `g`"},
       {"g 1", "Invalid geo string in field `g`"},
       {"t a n nan", "Invalid numeric value in field `n`"},
       {"v abc", "Could not add vector with blob size 3 (expected size 4) in field `v`"},
       {"v \xff\xff\xff\xff", "Invalid vector element in field `v`"},
       {"t " + std::string(4 << 20, 'x'), "The indexed values exceed 8 MiB in field `c`"},
       {R"({"t":"a"})", "removed"}});
}

TEST_CASE("extraction: a vector as text") {
  const std::string good = "v=" + vector_of(VectorType::kFloat32, {1, -2.5e-7}) + ";";
  const std::string element = "Invalid vector element in field `v`";
  const std::string form = "Invalid vector text. Expected 2 numbers in field `v`";
  check_cases("SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
              {{"v [1,-2.5e-07]", good},
               {"v `[ 1.0 , -0.00000025 ]`", good},
               {"v [abcdef]", "v=[abcdef];"},
               {"v [0.25,1]", "v=" + vector_of(VectorType::kFloat32, {0.25, 1}) + ";"},
               {"v []", element},
               {"v [1,]", element},
               {"v [1,nan]", element},
               {"v [1,inf]", element},
               {"v [1,1e+39]", element},
               {"v [1,1e999]", element},
               {"v [1]", form},
               {"v [1,2,3]", form},
               {"v [1;2]", form},
               {"v [1,2]]", form}});
}

TEST_CASE("extraction: each short text is a valid vector or an error") {
  constexpr Bytes kLetters = "[],9e- ";
  using enum VectorType;
  for (const VectorType type : {kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8}) {
    const VectorOptions options{.type = type, .dimensions = 2};
    CHECK(*parse_vector_text(options, "[3,1e+2]") == vector_of(type, {3, 100}));
    for (size_t number = 0; number < 20'000; number++) {
      std::string text = "[";
      for (size_t rest = number; rest > 0; rest /= kLetters.size())
        text += kLetters[rest % kLetters.size()];
      Result<std::string> vector = parse_vector_text(options, text + "]");
      if (vector) REQUIRE_MESSAGE(is_valid_vector(options, *vector), text);
    }
  }
}

TEST_CASE("extraction: the fields of JSON documents") {
  check_cases(
      "ON JSON SCHEMA $..t AS t TEXT $.c AS c TAG $.n AS n NUMERIC $.g AS g GEO "
      "$..v AS v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2",
      {{R"({"t":"a","x":{"t":["b","c"]}})", "t=a;t=b;t=c;"},
       {R"({"c":[true,null,"x"],"n":[1,2.5],"g":["1,2"]})", "c=true;c=null;c=x;n=1;n=2.5;g=1/2;"},
       {R"({"c":[],"n":null,"v":null})", "c=null;n=null;v=null;"},
       {R"({"v":[97,98],"x":{"v":[99,100]}})", "v=ab;v=cd;"},
       {R"({"v":[97]})", "Invalid vector length. Expected 2, got 1 in field `v`"},
       {R"({"v":[97,"a"]})", "Invalid vector element in field `v`"},
       {R"({"v":"ab"})", "Invalid JSON type: string in field `v`"},
       {R"({"n":"1"})", "Invalid JSON type: string in field `n`"},
       {R"({"t":true})", "Invalid JSON type: boolean in field `t`"},
       {R"({"c":1})", "Invalid JSON type: integer in field `c`"},
       {R"({"c":[["a"]]})", "Invalid JSON type: array in field `c`"},
       {"t a", "removed"}});
}

TEST_CASE("extraction: FILTER reads the schema, other fields and the key") {
  check_cases("FILTER `@n>9 && @x=='y' && startswith(@__key,'k')` SCHEMA age AS n NUMERIC",
              {{"age 10 x y", "n=10;"}, {"age 9 x y", "removed"}, {"age 10", "removed"}});
  check_cases("ON JSON FILTER @n>9 SCHEMA $.age AS n NUMERIC",
              {{R"({"age":10})", "n=10;"}, {R"({"age":9})", "removed"}});
  for (const Bytes bad : {"i FILTER @n> SCHEMA n TAG", "i ON JSON SCHEMA $[ TAG",
                          "i ON JSON SCORE_FIELD $[ SCHEMA $.a TAG"})
    CHECK(!Extractor::make(*parse_create(TestIndex::argv_of(bad))).ok());
}

TEST_CASE("extraction: in FILTER, a missing field is not null") {
  for (const std::string filter :
       {"@x!=1", "@x==@y", "@x==NULL", "!@x", "lower(@x)!='a'", "@x+1||1"})
    check_cases("FILTER " + filter + " SCHEMA t TAG", {{"t a", "removed"}});
  for (const std::string filter : {"!(@x==1)", "!exists(@x)", "@x||1", "@x<1||1", "!(1&&@x)"})
    check_cases("FILTER " + filter + " SCHEMA t TAG", {{"t a", "t=a;"}});
  check_cases("ON JSON FILTER @t!='a' SCHEMA $.t AS t TAG",
              {{R"({"t":null})", "t=null;"}, {R"({"u":1})", "removed"}});
}

TEST_CASE("extraction: the hash covers values, score and language, but not the expiry") {
  TestIndex index("SCORE 0.5 SCORE_FIELD s LANGUAGE_FIELD l SCHEMA t TEXT");
  CHECK(document_of(index, "s 0.25").score == 0.25);
  CHECK(document_of(index, "l German").language == find_language("german"));
  const Document plain = document_of(index, "t a");
  CHECK(plain.score == 0.5);
  CHECK(plain.expiry_ms == Document::kNoExpiry);
  for (const Bytes other : {"t b", "t a s 1", "t a l german"})
    CHECK(document_of(index, other).hash != plain.hash);
  for (const Bytes same : {"t a x y", "t a s inf", "t a s x l x"})
    CHECK(document_of(index, same).hash == plain.hash);

  const Key key("key");
  REQUIRE(index.keyspace.set_expiry(0, key, index.keyspace.edit(0, key), TestIndex::kNow + 5,
                                    Event::kExpire) == WriteResult::kOk);
  CHECK(index.extract("key").expiry_ms == TestIndex::kNow + 5);
  CHECK(index.extract("key").hash == plain.hash);
}

}  // namespace
}  // namespace cobnut::search
