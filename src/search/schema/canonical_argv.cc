// Writes a definition as the arguments of FT.CREATE. Files and replicas get it in this form.
#include "base/numbers.h"
#include "search/schema/create.h"
#include "search/schema/keywords.h"

namespace cobnut::search {
namespace {

using Argv = std::vector<std::string>;

void add_args(Argv& args, const std::vector<Bytes>& more) {
  for (const Bytes arg : more) args.emplace_back(arg);
}

void add_if_given(Argv& args, Bytes keyword, Bytes value) {
  if (!value.empty()) add_args(args, {keyword, value});
}

void add_list(Argv& args, Bytes keyword, const Argv& list) {
  add_args(args, {keyword, to_text(list.size())});
  args.insert(args.end(), list.begin(), list.end());
}

void add_vector(Argv& args, const VectorOptions& vector) {
  Argv options;
  add_args(options, {"TYPE", name_of(vector.type), "DIM", to_text(vector.dimensions)});
  add_args(options, {"DISTANCE_METRIC", name_of(vector.metric)});
  if (vector.algorithm == VectorAlgorithm::kHnsw) {
    add_args(options, {"M", to_text(vector.m), "EF_CONSTRUCTION", to_text(vector.ef_construction)});
    add_args(options, {"EF_RUNTIME", to_text(vector.ef_runtime)});
    add_args(options, {"EPSILON", format_double(vector.epsilon)});
  }
  add_list(args, name_of(vector.algorithm), options);
}

void add_field(Argv& args, const Field& field) {
  add_args(args, {field.identifier, "AS", field.name, name_of(field.type)});
  for (std::string& option : canonical_options(field)) args.push_back(std::move(option));
}

}  // namespace

std::vector<std::string> canonical_options(const Field& field) {
  Argv args;
  if (field.type == FieldType::kVector) add_vector(args, field.vector);
  if (field.weight != 1) add_args(args, {"WEIGHT", format_double(field.weight)});
  if (field.separator != 0) add_args(args, {"SEPARATOR", Bytes(&field.separator, 1)});
  add_args(args, names_of_set(kFieldFlags, field));
  return args;
}

std::vector<std::string> canonical_argv(const Definition& definition) {
  Argv args;
  add_args(args, {definition.name, "ON", name_of(definition.on)});
  add_list(args, "PREFIX", definition.prefixes);
  add_if_given(args, "FILTER", definition.filter);
  add_args(args,
           {"LANGUAGE", name_of(definition.language), "SCORE", format_double(definition.score)});
  add_if_given(args, "LANGUAGE_FIELD", definition.language_field);
  add_if_given(args, "SCORE_FIELD", definition.score_field);
  const StopWords& stop_words = definition.stop_words;
  if (!stop_words.is_default()) add_list(args, "STOPWORDS", stop_words.words());
  if (definition.skip_initial_scan) args.emplace_back("SKIPINITIALSCAN");
  add_if_given(args, "INDEXALL", definition.index_all ? "ENABLE" : "");
  add_args(args, names_of_set(kIndexFlags, definition));
  args.emplace_back("SCHEMA");
  for (const Field& field : definition.fields) add_field(args, field);
  return args;
}

}  // namespace cobnut::search
