// Writes a definition as the arguments of FT.CREATE. Files and replicas get it in this form.
#include "base/numbers.h"
#include "search/schema/create.h"
#include "search/schema/keywords.h"

namespace cobnut::search {
namespace {

using Words = std::vector<std::string>;

void add_words(Words& words, const std::vector<Bytes>& more) {
  for (const Bytes word : more) words.emplace_back(word);
}

void add_if_given(Words& words, Bytes keyword, Bytes value) {
  if (!value.empty()) add_words(words, {keyword, value});
}

void add_list(Words& words, Bytes keyword, const Words& list) {
  add_words(words, {keyword, to_text(list.size())});
  words.insert(words.end(), list.begin(), list.end());
}

void add_vector(Words& words, const VectorOptions& vector) {
  Words options;
  add_words(options, {"TYPE", name_of(vector.type), "DIM", to_text(vector.dimensions)});
  add_words(options, {"DISTANCE_METRIC", name_of(vector.metric)});
  if (vector.algorithm == VectorAlgorithm::kHnsw) {
    add_words(options,
              {"M", to_text(vector.m), "EF_CONSTRUCTION", to_text(vector.ef_construction)});
    add_words(options, {"EF_RUNTIME", to_text(vector.ef_runtime)});
    add_words(options, {"EPSILON", format_double(vector.epsilon)});
  }
  add_list(words, name_of(vector.algorithm), options);
}

void add_field(Words& words, const Field& field) {
  add_words(words, {field.identifier, "AS", field.name, name_of(field.type)});
  if (field.type == FieldType::kVector) add_vector(words, field.vector);
  if (field.weight != 1) add_words(words, {"WEIGHT", format_double(field.weight)});
  if (field.separator != 0) add_words(words, {"SEPARATOR", Bytes(&field.separator, 1)});
  add_words(words, names_of_set(kFieldFlags, field));
}

}  // namespace

std::vector<std::string> canonical_words(const Definition& definition) {
  Words words;
  add_words(words, {definition.name, "ON", name_of(definition.on)});
  add_list(words, "PREFIX", definition.prefixes);
  add_if_given(words, "FILTER", definition.filter);
  add_words(words,
            {"LANGUAGE", name_of(definition.language), "SCORE", format_double(definition.score)});
  add_if_given(words, "LANGUAGE_FIELD", definition.language_field);
  add_if_given(words, "SCORE_FIELD", definition.score_field);
  const StopWords& stop_words = definition.stop_words;
  if (!stop_words.is_default()) add_list(words, "STOPWORDS", stop_words.words());
  if (definition.skip_initial_scan) words.emplace_back("SKIPINITIALSCAN");
  add_if_given(words, "INDEXALL", definition.index_all ? "ENABLE" : "");
  add_words(words, names_of_set(kIndexFlags, definition));
  words.emplace_back("SCHEMA");
  for (const Field& field : definition.fields) add_field(words, field);
  return words;
}

}  // namespace cobnut::search
