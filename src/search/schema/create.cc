#include "search/schema/create.h"

#include <cfloat>

#include "base/numbers.h"
#include "base/text.h"
#include "search/schema/arg_reader.h"
#include "search/schema/keywords.h"

namespace cobnut::search {
namespace {

constexpr size_t kVectorWordsMax = 64;

bool accept_graph_option(WordReader& words, VectorOptions& vector) {
  if (words.accept("M")) {
    vector.m = words.integer(2, VectorOptions::kMMax);
  } else if (words.accept("EF_CONSTRUCTION")) {
    vector.ef_construction = words.integer(1, VectorOptions::kEfMax);
  } else if (words.accept("EF_RUNTIME")) {
    vector.ef_runtime = words.integer(1, VectorOptions::kEfMax);
  } else if (words.accept("EPSILON")) {
    vector.epsilon = words.real(0, FLT_MAX);
  } else {
    return false;
  }
  return true;
}

void read_vector_options(WordReader& words, VectorOptions& vector) {
  const std::string algorithm(name_of(vector.algorithm));
  bool has_type = false, has_metric = false;
  while (words.left() > 0) {
    if (words.accept("TYPE")) {
      vector.type = static_cast<VectorType>(words.choice(kVectorTypeNames));
      has_type = true;
    } else if (words.accept("DIM")) {
      vector.dimensions = words.integer(1, VectorOptions::kDimensionsMax);
    } else if (words.accept("DISTANCE_METRIC")) {
      vector.metric = static_cast<Metric>(words.choice(kMetricNames));
      has_metric = true;
    } else if (words.accept("INITIAL_CAP") || words.accept("BLOCK_SIZE")) {
      words.integer(0, INT64_MAX);  // Our stores grow by themselves.
    } else if (vector.algorithm != VectorAlgorithm::kHnsw || !accept_graph_option(words, vector)) {
      words.fail("Bad arguments for algorithm " + algorithm + ": " + shown(words.peek()));
    }
  }
  const auto lack = [&](const char* option) {
    words.fail("Missing mandatory parameter: cannot create " + algorithm +
               " index without specifying " + option + " argument");
  };
  if (!has_type) lack("TYPE");
  if (vector.dimensions == 0) lack("DIM");
  if (!has_metric) lack("DISTANCE_METRIC");
}

VectorOptions read_vector_options(WordReader& words) {
  if (words.accept("SVS-VAMANA")) words.fail(not_supported("SVS-VAMANA"));
  VectorOptions vector{.algorithm = static_cast<VectorAlgorithm>(words.choice(kAlgorithmNames))};
  WordReader options(words.list(kVectorWordsMax));
  read_vector_options(options, vector);
  if (!options.ok()) words.fail(options.error().message);
  return vector;
}

bool is_type(Bytes word) { return find_name(kFieldTypeNames, word).has_value(); }

// A field may have the name of an option, as in "title TEXT weight NUMERIC".
bool accept_field_option(WordReader& words, Field& field) {
  if (equal_ignore_case(words.peek(1), "AS") && is_type(words.peek(3))) return false;
  for (const FieldFlag& flag : kFieldFlags) {
    if (field.type < flag.first || field.type > flag.last || !words.accept(flag.name)) continue;
    field.*flag.member = true;
    return true;
  }
  if (field.type == FieldType::kText && words.accept("NOSUFFIXTRIE")) {
    field.suffix_trie = false;
    return true;
  }
  if (is_type(words.peek(1))) return false;
  if (field.type == FieldType::kText && words.accept("WEIGHT")) {
    field.weight = words.real(0, FLT_MAX);
  } else if (field.type == FieldType::kText && words.accept("PHONETIC")) {
    words.fail(not_supported("PHONETIC"));
  } else if (field.type == FieldType::kTag && words.accept("SEPARATOR")) {
    const Bytes separator = words.word();
    if (separator.size() != 1 || separator[0] == 0) {
      words.fail("Tag separator must be a single character. Got `" + shown(separator) + "`");
      return false;
    }
    field.separator = separator[0];
  } else {
    return false;
  }
  return true;
}

FieldType read_type(WordReader& words, Bytes field_name) {
  for (size_t i = 0; i < std::size(kFieldTypeNames); ++i) {
    if (words.accept(kFieldTypeNames[i])) return static_cast<FieldType>(i);
  }
  if (words.accept("GEOSHAPE")) words.fail(not_supported("GEOSHAPE"));
  if (words.left() == 0) words.fail("Field `" + shown(field_name) + "` does not have a type");
  words.fail("Invalid field type for field `" + shown(field_name) + "`");
  return FieldType::kText;
}

Field read_field(WordReader& words, KeyType on) {
  Field field;
  field.identifier = words.word();
  field.name = words.accept("AS") ? words.word() : field.identifier;
  // Its canonical words would make the flag before them look like a field.
  if (equal_ignore_case(field.identifier, "AS") && is_type(field.name)) {
    words.fail("Field `AS` cannot have the name of a type");
  }
  field.type = read_type(words, field.name);
  if (field.type == FieldType::kVector) field.vector = read_vector_options(words);
  if (field.type == FieldType::kTag && on == KeyType::kHash) field.separator = ',';
  while (accept_field_option(words, field)) continue;

  const bool keeps_case =
      on == KeyType::kJson || field.case_sensitive || field.type == FieldType::kNumeric;
  if (field.sortable && keeps_case) field.unnormalized = true;
  if (field.no_index && field.index_missing) {
    words.fail("Field `" + shown(field.name) +
               "` cannot be defined with both `NOINDEX` and `INDEXMISSING`");
  }
  return field;
}

void read_fields(WordReader& words, Definition& definition) {
  if (words.left() == 0) words.fail("Fields arguments are missing");
  while (words.left() > 0) {
    Field field = read_field(words, definition.on);
    if (definition.find(field.name)) words.fail("Duplicate field in schema - " + shown(field.name));
    if (definition.fields.size() == Definition::kFieldsMax) {
      words.fail("Schema is limited to " + to_text(Definition::kFieldsMax) + " fields");
    }
    field.number = definition.fields.size();
    definition.fields.push_back(std::move(field));
  }
}

bool accept_index_flag(WordReader& words, Definition& definition) {
  for (const IndexFlag& flag : kIndexFlags) {
    if (!words.accept(flag.name)) continue;
    definition.*flag.member = true;
    return true;
  }
  return false;
}

// Each has an equivalent in Redis's words, so the canonical words need none of them.
bool accept_valkey_option(WordReader& words, Definition& definition) {
  if (words.accept("NOSTOPWORDS")) {
    definition.stop_words = StopWords(std::span<const Bytes>());
  } else if (words.accept("WITHOFFSETS")) {
    definition.no_offsets = false;
  } else if (words.accept("MINSTEMSIZE")) {
    if (words.word() != "4") words.fail(not_supported("a MINSTEMSIZE other than 4"));
  } else {
    return false;
  }
  return true;
}

void read_index_option(WordReader& words, Definition& definition) {
  constexpr Bytes kOffOn[] = {"DISABLE", "ENABLE"};
  constexpr Bytes kUnsupported[] = {"TEMPORARY", "PAYLOAD_FIELD", "PUNCTUATION"};
  if (words.accept("ON")) {
    definition.on = static_cast<KeyType>(words.choice(kKeyTypeNames));
  } else if (words.accept("PREFIX")) {
    const std::span<const Bytes> prefixes = words.list(Definition::kPrefixesMax);
    definition.prefixes = std::vector<std::string>(prefixes.begin(), prefixes.end());
  } else if (words.accept("FILTER")) {
    definition.filter = words.word();
  } else if (words.accept("LANGUAGE")) {
    definition.language = words.language("Invalid language");
  } else if (words.accept("LANGUAGE_FIELD")) {
    definition.language_field = words.word();
  } else if (words.accept("SCORE")) {
    definition.score = words.real(0, 1);
  } else if (words.accept("SCORE_FIELD")) {
    definition.score_field = words.word();
  } else if (words.accept("STOPWORDS")) {
    definition.stop_words = StopWords(words.list(StopWords::kWordsMax));
  } else if (words.accept("SKIPINITIALSCAN")) {
    definition.skip_initial_scan = true;
  } else if (words.accept("INDEXALL")) {
    definition.index_all = words.choice(kOffOn) == 1;
  } else if (find_name(kUnsupported, words.peek())) {
    words.fail(not_supported(to_upper(words.peek())));
  } else if (!accept_index_flag(words, definition) && !accept_valkey_option(words, definition)) {
    words.fail("Unknown argument `" + shown(words.peek()) + "`");
  }
}

void check_size(WordReader& reader, const auto& words) {
  size_t bytes = 0;
  for (const auto& word : words) bytes += word.size();
  if (bytes <= Definition::kBytesMax) return;
  reader.fail("ERR the definition of an index is limited to " + to_text(Definition::kBytesMax) +
              " bytes");
}

Result<Definition> with_fields(WordReader& reader, Definition definition) {
  read_fields(reader, definition);
  check_size(reader, canonical_words(definition));
  if (!reader.ok()) return reader.error();
  return definition;
}

}  // namespace

Result<Definition> parse_create(std::span<const Bytes> words) {
  WordReader reader(words);
  check_size(reader, words);
  Definition definition;
  definition.name = reader.word();
  while (reader.ok() && !reader.accept("SCHEMA")) {
    if (reader.left() == 0) return Error{"No schema found"};
    read_index_option(reader, definition);
  }
  if (definition.prefixes.empty()) definition.prefixes.emplace_back();
  return with_fields(reader, std::move(definition));
}

Result<Definition> parse_alter(const Definition& definition, std::span<const Bytes> words) {
  WordReader reader(words);
  check_size(reader, words);
  // The new index is built from the keys, so it would be empty without a scan.
  if (reader.accept("SKIPINITIALSCAN")) reader.fail(not_supported("FT.ALTER SKIPINITIALSCAN"));
  if (!reader.accept("SCHEMA")) reader.fail("ALTER must be followed by SCHEMA");
  if (!reader.accept("ADD")) reader.fail("Unknown action passed to ALTER SCHEMA");
  Definition altered = definition;
  altered.skip_initial_scan = false;
  return with_fields(reader, std::move(altered));
}

}  // namespace cobnut::search
