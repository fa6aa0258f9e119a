#include "search/schema/create.h"

#include <cfloat>

#include "base/format.h"
#include "base/text.h"
#include "search/schema/arg_reader.h"
#include "search/schema/keywords.h"

namespace cobnut::search {
namespace {

constexpr size_t kVectorArgsMax = 64;

bool accept_graph_option(ArgReader& args, VectorOptions& vector) {
  if (args.accept("M")) {
    vector.m = args.integer(2, VectorOptions::kMMax);
  } else if (args.accept("EF_CONSTRUCTION")) {
    vector.ef_construction = args.integer(1, VectorOptions::kEfMax);
  } else if (args.accept("EF_RUNTIME")) {
    vector.ef_runtime = args.integer(1, VectorOptions::kEfMax);
  } else if (args.accept("EPSILON")) {
    vector.epsilon = args.real(0, FLT_MAX);
  } else {
    return false;
  }
  return true;
}

void read_vector_options(ArgReader& args, VectorOptions& vector) {
  const std::string algorithm(name_of(vector.algorithm));
  bool has_type = false, has_metric = false;
  while (args.left() > 0) {
    if (args.accept("TYPE")) {
      vector.type = static_cast<VectorType>(args.choice(kVectorTypeNames));
      has_type = true;
    } else if (args.accept("DIM")) {
      vector.dimensions = args.integer(1, VectorOptions::kDimensionsMax);
    } else if (args.accept("DISTANCE_METRIC")) {
      vector.metric = static_cast<DistanceMetric>(args.choice(kMetricNames));
      has_metric = true;
    } else if (args.accept("INITIAL_CAP") || args.accept("BLOCK_SIZE")) {
      args.integer(0, INT64_MAX);  // Our stores grow by themselves.
    } else if (vector.algorithm != VectorAlgorithm::kHnsw || !accept_graph_option(args, vector)) {
      args.fail("Bad arguments for algorithm " + algorithm + ": " + shown(args.peek()));
    }
  }
  const auto lack = [&](const char* option) {
    args.fail("Missing mandatory parameter: cannot create " + algorithm +
              " index without specifying " + option + " argument");
  };
  if (!has_type) lack("TYPE");
  if (vector.dimensions == 0) lack("DIM");
  if (!has_metric) lack("DISTANCE_METRIC");
}

VectorOptions read_vector_options(ArgReader& args) {
  if (args.accept("SVS-VAMANA")) args.fail(not_supported("SVS-VAMANA"));
  VectorOptions vector{.algorithm = static_cast<VectorAlgorithm>(args.choice(kAlgorithmNames))};
  ArgReader options(args.list(kVectorArgsMax));
  read_vector_options(options, vector);
  if (!options.ok()) args.fail(options.error().message);
  return vector;
}

bool is_type(Bytes arg) { return find_name(kFieldTypeNames, arg).has_value(); }

// A field may have the name of an option, as in "title TEXT weight NUMERIC".
bool accept_field_option(ArgReader& args, Field& field) {
  if (equal_ignore_case(args.peek(1), "AS") && is_type(args.peek(3))) return false;
  for (const FieldFlag& flag : kFieldFlags) {
    if (field.type < flag.first || field.type > flag.last || !args.accept(flag.name)) continue;
    field.*flag.member = true;
    return true;
  }
  if (field.type == FieldType::kText && args.accept("NOSUFFIXTRIE")) {
    field.suffix_trie = false;
    return true;
  }
  if (is_type(args.peek(1))) return false;
  if (field.type == FieldType::kText && args.accept("WEIGHT")) {
    field.weight = args.real(0, FLT_MAX);
  } else if (field.type == FieldType::kText && args.accept("PHONETIC")) {
    args.fail(not_supported("PHONETIC"));
  } else if (field.type == FieldType::kTag && args.accept("SEPARATOR")) {
    const Bytes separator = args.arg();
    if (separator.size() != 1 || separator[0] == 0) {
      args.fail("Tag separator must be a single character. Got `" + shown(separator) + "`");
      return false;
    }
    field.separator = separator[0];
  } else {
    return false;
  }
  return true;
}

FieldType read_type(ArgReader& args, Bytes field_name) {
  for (size_t i = 0; i < std::size(kFieldTypeNames); ++i) {
    if (args.accept(kFieldTypeNames[i])) return static_cast<FieldType>(i);
  }
  if (args.accept("GEOSHAPE")) args.fail(not_supported("GEOSHAPE"));
  if (args.left() == 0) args.fail("Field `" + shown(field_name) + "` does not have a type");
  args.fail("Invalid field type for field `" + shown(field_name) + "`");
  return FieldType::kText;
}

Field read_field(ArgReader& args, KeyType on) {
  Field field;
  field.identifier = args.arg();
  field.name = args.accept("AS") ? args.arg() : field.identifier;
  // Its canonical arguments would make the flag before them look like a field.
  if (equal_ignore_case(field.identifier, "AS") && is_type(field.name)) {
    args.fail("Field `AS` cannot have the name of a type");
  }
  field.type = read_type(args, field.name);
  if (field.type == FieldType::kVector) field.vector = read_vector_options(args);
  if (field.type == FieldType::kTag && on == KeyType::kHash) field.separator = ',';
  while (accept_field_option(args, field)) continue;

  const bool keeps_case =
      on == KeyType::kJson || field.case_sensitive || field.type == FieldType::kNumeric;
  if (field.sortable && keeps_case) field.unnormalized = true;
  if (field.no_index && field.index_missing) {
    args.fail("Field `" + shown(field.name) +
              "` cannot be defined with both `NOINDEX` and `INDEXMISSING`");
  }
  return field;
}

void read_fields(ArgReader& args, Definition& definition) {
  if (args.left() == 0) args.fail("Fields arguments are missing");
  while (args.left() > 0) {
    Field field = read_field(args, definition.on);
    if (definition.find(field.name)) args.fail("Duplicate field in schema - " + shown(field.name));
    if (definition.fields.size() == Definition::kFieldsMax) {
      args.fail(formatted("Schema is limited to {} fields", Definition::kFieldsMax));
    }
    field.number = definition.fields.size();
    definition.fields.push_back(std::move(field));
  }
}

bool accept_index_flag(ArgReader& args, Definition& definition) {
  for (const IndexFlag& flag : kIndexFlags) {
    if (!args.accept(flag.name)) continue;
    definition.*flag.member = true;
    return true;
  }
  return false;
}

// Each has an equivalent in Redis's words, so the canonical arguments need none of them.
bool accept_valkey_option(ArgReader& args, Definition& definition) {
  if (args.accept("NOSTOPWORDS")) {
    definition.stop_words = StopWords(std::span<const Bytes>());
  } else if (args.accept("WITHOFFSETS")) {
    definition.no_offsets = false;
  } else if (args.accept("MINSTEMSIZE")) {
    if (args.arg() != "4") args.fail(not_supported("a MINSTEMSIZE other than 4"));
  } else {
    return false;
  }
  return true;
}

void read_index_option(ArgReader& args, Definition& definition) {
  constexpr Bytes kOffOn[] = {"DISABLE", "ENABLE"};
  constexpr Bytes kUnsupported[] = {"TEMPORARY", "PAYLOAD_FIELD", "PUNCTUATION"};
  if (args.accept("ON")) {
    definition.on = static_cast<KeyType>(args.choice(kKeyTypeNames));
  } else if (args.accept("PREFIX")) {
    const std::span<const Bytes> prefixes = args.list(Definition::kPrefixesMax);
    definition.prefixes = std::vector<std::string>(prefixes.begin(), prefixes.end());
  } else if (args.accept("FILTER")) {
    definition.filter = args.arg();
  } else if (args.accept("LANGUAGE")) {
    definition.language = args.language("Invalid language");
  } else if (args.accept("LANGUAGE_FIELD")) {
    definition.language_field = args.arg();
  } else if (args.accept("SCORE")) {
    definition.score = args.real(0, 1);
  } else if (args.accept("SCORE_FIELD")) {
    definition.score_field = args.arg();
  } else if (args.accept("STOPWORDS")) {
    definition.stop_words = StopWords(args.list(StopWords::kWordsMax));
  } else if (args.accept("SKIPINITIALSCAN")) {
    definition.skip_initial_scan = true;
  } else if (args.accept("INDEXALL")) {
    definition.index_all = args.choice(kOffOn) == 1;
  } else if (find_name(kUnsupported, args.peek())) {
    args.fail(not_supported(to_upper(args.peek())));
  } else if (!accept_index_flag(args, definition) && !accept_valkey_option(args, definition)) {
    args.fail("Unknown argument `" + shown(args.peek()) + "`");
  }
}

void check_size(ArgReader& reader, const auto& args) {
  size_t bytes = 0;
  for (const auto& arg : args) bytes += arg.size();
  if (bytes <= Definition::kBytesMax) return;
  reader.fail(
      formatted("ERR the definition of an index is limited to {} bytes", Definition::kBytesMax));
}

Result<Definition> with_fields(ArgReader& reader, Definition definition) {
  read_fields(reader, definition);
  check_size(reader, canonical_argv(definition));
  if (!reader.ok()) return reader.error();
  return definition;
}

}  // namespace

Result<Definition> parse_create(std::span<const Bytes> args) {
  ArgReader reader(args);
  check_size(reader, args);
  Definition definition;
  definition.name = reader.arg();
  while (reader.ok() && !reader.accept("SCHEMA")) {
    if (reader.left() == 0) return Error{"No schema found"};
    read_index_option(reader, definition);
  }
  if (definition.prefixes.empty()) definition.prefixes.emplace_back();
  return with_fields(reader, std::move(definition));
}

Result<Definition> parse_alter(const Definition& definition, std::span<const Bytes> args) {
  ArgReader reader(args);
  check_size(reader, args);
  const bool skips_scan = reader.accept("SKIPINITIALSCAN");
  if (!reader.accept("SCHEMA")) reader.fail("ALTER must be followed by SCHEMA");
  if (!reader.accept("ADD")) reader.fail("Unknown action passed to ALTER SCHEMA");
  Definition altered = definition;
  altered.skip_initial_scan &= skips_scan;  // A scan brings in the keys that were skipped.
  return with_fields(reader, std::move(altered));
}

}  // namespace cobnut::search
