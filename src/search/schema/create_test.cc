#include <doctest/doctest.h>

#include "base/numbers.h"
#include "search/testing/test_schema.h"

namespace cobnut::search {
namespace {

struct Example {
  const char *line, *outcome;
};

// The error, or the canonical arguments that follow `after`.
std::string outcome_of(Result<Definition> definition, Bytes after = "SCHEMA") {
  if (!definition) return definition.error();
  CHECK(survives_round_trip(*definition));
  std::string line;
  for (const std::string& arg : canonical_argv(*definition)) line += ' ' + arg;
  return line.substr(line.find(after) + after.size() + 1);
}

std::string created(const std::string& line, Bytes after = "SCHEMA") {
  return outcome_of(parse_create(split_at_blanks(line)), after);
}

TEST_CASE("schema: the options of an index") {
  constexpr Example kExamples[] = {
      {"i schema a text", "ON HASH PREFIX 1  LANGUAGE english SCORE 1 SCHEMA a AS a TEXT"},
      {"i nohl on json prefix 2 a: b: filter @a>1 language German language_field l score 0.5 "
       "score_field s stopwords 3 B a b skipinitialscan indexall enable nofreqs schema $.a as a "
       "tag sortable",
       "ON JSON PREFIX 2 a: b: FILTER @a>1 LANGUAGE german SCORE 0.5 LANGUAGE_FIELD l SCORE_FIELD "
       "s "
       "STOPWORDS 2 a b SKIPINITIALSCAN INDEXALL ENABLE NOFREQS NOHL SCHEMA $.a AS a TAG SORTABLE "
       "UNF"},
      {"i", "No schema found"},
      {"i schema", "Fields arguments are missing"},
      {"i x\r\n", "Unknown argument `x\\r\\n`"},
      {"i on set", "Bad arguments for ON: Unknown argument"},
      {"i prefix 2 a", "Bad arguments for PREFIX: Expected an argument, but none provided"},
      {"i prefix x", "Bad arguments for PREFIX: Could not convert argument to expected type"},
      {"i score 2", "Bad arguments for SCORE: Value is outside acceptable bounds"},
      {"i language latin", "Invalid language"},
      {"i language chinese", "ERR LANGUAGE chinese is not supported"},
      {"i temporary 5", "ERR TEMPORARY is not supported"},
  };
  for (const auto& [line, outcome] : kExamples) CHECK(created(line, "i") == outcome);
}

TEST_CASE("schema: the options of a field") {
  constexpr Example kExamples[] = {
      {"a text nostem weight 2 sortable", "a AS a TEXT WEIGHT 2 SORTABLE NOSTEM"},
      {"a tag a as b tag separator | indexempty",
       "a AS a TAG SEPARATOR , a AS b TAG SEPARATOR | INDEXEMPTY"},
      {"a text weight numeric sortable geo geo",
       "a AS a TEXT weight AS weight NUMERIC SORTABLE UNF geo AS geo GEO"},
      {"a geo sortable as b geo", "a AS a GEO sortable AS b GEO"},
      {"v vector flat 8 dim 2 type int8 initial_cap 9 distance_metric ip indexmissing",
       "v AS v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC IP INDEXMISSING"},
      {"v vector hnsw 8 type float16 dim 3 distance_metric l2 m 8",
       "v AS v VECTOR HNSW 14 TYPE FLOAT16 DIM 3 DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 200 "
       "EF_RUNTIME 64 EPSILON 0.01"},
      {"a", "Field `a` does not have a type"},
      {"a blob", "Invalid field type for field `a`"},
      {"a text a tag", "Duplicate field in schema - a"},
      {"a tag separator ab", "Tag separator must be a single character. Got `ab`"},
      {"a tag noindex indexmissing",
       "Field `a` cannot be defined with both `NOINDEX` and `INDEXMISSING`"},
      {"v vector flat 2 m 8", "Bad arguments for algorithm FLAT: m"},
      {"v vector flat 2 dim 32769", "Bad arguments for DIM: Value is outside acceptable bounds"},
      {"v vector flat 2 type int8",
       "Missing mandatory parameter: cannot create FLAT index without specifying DIM argument"},
      {"v vector svs-vamana 0", "ERR SVS-VAMANA is not supported"},
      {"a geoshape", "ERR GEOSHAPE is not supported"},
      {"a text phonetic dm:en", "ERR PHONETIC is not supported"},
  };
  for (const auto& [line, outcome] : kExamples)
    CHECK(created(std::string("i schema ") + line) == outcome);
}

TEST_CASE("schema: FT.ALTER appends fields") {
  constexpr Example kExamples[] = {
      {"schema add b geo", "a AS a TEXT b AS b GEO"},
      {"schema add a geo", "Duplicate field in schema - a"},
      {"schema drop a", "Unknown action passed to ALTER SCHEMA"},
      {"add b geo", "ALTER must be followed by SCHEMA"},
  };
  const Definition old = defined_by("i schema a text");
  for (const auto& [line, outcome] : kExamples) {
    CHECK(outcome_of(parse_alter(old, split_at_blanks(line))) == outcome);
  }
}

TEST_CASE("schema: a definition has limits") {
  std::string line = "i schema";
  for (size_t i = 0; i < Definition::kFieldsMax; ++i) line += " f" + to_text(i) + " geo";
  CHECK(defined_by(line).fields.back().number == Definition::kFieldsMax - 1);
  CHECK(created(line + " last geo") == "Schema is limited to 1024 fields");
  CHECK(created("i schema " + std::string(Definition::kBytesMax / 2, 'a') + " geo") ==
        "ERR the definition of an index is limited to 262144 bytes");
}

}  // namespace
}  // namespace cobnut::search
