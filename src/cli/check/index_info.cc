#include "cli/check/index_info.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/node.h"
#include "config/option_table.h"
#include "search/schema/arg_reader.h"
#include "search/schema/keywords.h"

namespace cobnut::cli::check {
namespace {

using search::find_name;

// These entries of a field say nothing that FT.CREATE needs.
constexpr Bytes kNeedlessEntries[] = {"size",       "capacity",    "user_indexed_memory",
                                      "block_size", "initial_cap", "coord_system"};
// These tune SVS-VAMANA or compress vectors, and Cobnut has nothing like them.
constexpr Bytes kVectorTuning[] = {
    "compression", "training_threshold", "reduce", "reduced_dim", "rerank", "alpha"};
constexpr Bytes kValkeyPunctuation = ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?";

std::string text_of(const Answer& answer) {
  return answer.kind == ParsedReply::Kind::kInteger ? to_text(answer.integer) : answer.text;
}

bool is_array(const Answer& answer) { return answer.kind == ParsedReply::Kind::kArray; }

Words texts_of(const Answer& array) {
  Words texts;
  for (const Answer& element : array.elements) texts.push_back(text_of(element));
  return texts;
}

Words with_count(Bytes keyword, Words list) {
  list.insert(list.begin(), {std::string(keyword), to_text(list.size())});
  return list;
}

bool is_one(Bytes number) { return number.empty() || parse_double(number) == 1.0; }

// ---- fields

// What FT.INFO says about one field. The names of the entries are in lower case.
class FieldEntries {
 public:
  explicit FieldEntries(std::span<const Answer> elements) { read(elements); }

  // Removes the entry. Returns an empty text if there is none.
  std::string take(const std::string& name) {
    auto entry = entries_.extract(name);
    return entry.empty() ? "" : std::move(entry.mapped());
  }

  // Removes the entries whose names are among `names`, and returns their names.
  Words take_all(std::span<const Bytes> names) {
    Words taken;
    for (const Bytes name : names) {
      if (entries_.erase(std::string(name)) > 0) taken.push_back(to_upper(name));
    }
    return taken;
  }

  const std::map<std::string, std::string>& rest() const { return entries_; }

 private:
  // A flag is a bare word in capitals, but valkey-search gives some the value 0 or 1.
  static bool is_flag(Bytes name, std::span<const Answer> following) {
    constexpr Bytes kWithValue[] = {"WEIGHT", "SEPARATOR",       "TYPE",
                                    "DIM",    "DISTANCE_METRIC", "ALGORITHM"};
    if (following.empty()) return true;
    if (to_upper(name) != name || find_name(kWithValue, name)) return false;
    return !is_array(following[0]) && !parse_double(text_of(following[0]));
  }

  // valkey-search nests the options of a vector, and RediSearch 2.4 repeats the name "type".
  void read(std::span<const Answer> rest) {
    while (!rest.empty()) {
      std::string name = to_lower(rest[0].text);
      const bool has_value = !is_flag(rest[0].text, rest.subspan(1));
      if (name == "type" && entries_.contains(name)) name = "data_type";
      if (has_value && is_array(rest[1])) {
        read(rest[1].elements);
      } else {
        entries_.emplace(name, has_value ? text_of(rest[1]) : "1");
      }
      rest = rest.subspan(has_value ? 2 : 1);
    }
  }

  std::map<std::string, std::string> entries_;
};

std::string take_algorithm(FieldEntries& entries) {
  for (const char* const bare : {"flat", "hnsw"}) {
    if (!entries.take(bare).empty()) return to_upper(bare);
  }
  return to_upper(entries.take("algorithm") + entries.take("name"));
}

void add_if_given(Words& words, const char* keyword, const std::string& value) {
  if (!value.empty()) words.insert(words.end(), {keyword, value});
}

// A node of HNSW has 2 * M neighbours in its lowest layer, which is all that Vamana has.
void add_vamana_options(FieldEntries& entries, Words& options) {
  constexpr int64_t kMMax = search::VectorOptions::kMMax;
  if (const auto degree = parse_int(entries.take("graph_max_degree")))
    add_if_given(options, "M", to_text(std::clamp<int64_t>(*degree / 2, 2, kMMax)));
  add_if_given(options, "EF_CONSTRUCTION", entries.take("construction_window_size"));
  add_if_given(options, "EF_RUNTIME", entries.take("search_window_size"));
}

Words vector_options(FieldEntries& entries, const std::string& name, SourceIndex& index) {
  std::string algorithm = take_algorithm(entries);
  Words options;
  add_if_given(options, "TYPE", entries.take("data_type"));
  add_if_given(options, "DIM", entries.take("dim") + entries.take("dimensions"));
  add_if_given(options, "DISTANCE_METRIC", entries.take("distance_metric"));
  if (algorithm.starts_with("SVS")) {
    algorithm = "HNSW";
    add_vamana_options(entries, options);
    index.add(Kind::kNote, "gets HNSW in place of SVS-VAMANA for " + shown_name(name) +
                               ". Applications must not send the options of SVS-VAMANA.");
  }
  for (const char* const option : {"M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON"})
    add_if_given(options, option, entries.take(to_lower(option)));
  if (const Words lost = entries.take_all(kVectorTuning); !lost.empty()) {
    index.add(Kind::kNote, "loses " + join(lost, " and ") + " of " + shown_name(name) +
                               ". Cobnut chooses by itself how to store vectors.");
  }
  if (!algorithm.empty()) return with_count(algorithm, options);
  index.add(Kind::kNotChecked,
            "has the vector field " + shown_name(name) + ", whose options FT.INFO does not show.");
  return {};
}

void add_flags(FieldEntries& entries, Words& words) {
  if (entries.take("no_stem") == "1") words.emplace_back("NOSTEM");
  if (entries.take("with_suffix_trie") == "1") words.emplace_back("WITHSUFFIXTRIE");
  for (const search::FieldFlag& flag : search::kFieldFlags) {
    if (entries.take(to_lower(flag.name)) == "1") words.emplace_back(flag.name);
  }
}

// RediSearch 2.0 begins with the field's name, and has no identifier.
SourceField read_field(const Answer& attribute, bool is_json, SourceIndex& index) {
  const std::span<const Answer> elements = attribute.elements;
  const bool is_old = attribute.value_of("identifier").kind == ParsedReply::Kind::kNull ||
                      attribute.value_of("attribute").kind == ParsedReply::Kind::kNull;
  FieldEntries entries(elements.subspan(is_old ? 1 : 0));
  SourceField field{entries.take("identifier"), entries.take("attribute")};
  if (is_old) field = {elements[0].text, elements[0].text};

  Words& words = field.type_and_options;
  words.push_back(to_upper(entries.take("type")));
  if (words[0] == "VECTOR")
    std::ranges::move(vector_options(entries, field.name, index), std::back_inserter(words));
  const std::string weight = entries.take("weight"), separator = entries.take("separator");
  if (!is_one(weight)) add_if_given(words, "WEIGHT", weight);
  if (is_json || separator != ",") add_if_given(words, "SEPARATOR", separator);
  add_flags(entries, words);
  entries.take_all(kNeedlessEntries);
  for (const auto& [name, value] : entries.rest()) {
    index.add(Kind::kNotChecked, "has the unknown option " + shown_name(to_upper(name)) + " at " +
                                     shown_name(field.name) + ", which is left out.");
  }
  return field;
}

// ---- the options of the index

// Older versions of RediSearch show the default names of three fields, such as "__score".
void read_definition(const Answer& definition, SourceIndex& index) {
  const auto text = [&](Bytes name) { return text_of(definition.value_of(name)); };
  const auto add = [&](const char* keyword, const std::string& value, Bytes usual = "") {
    if (!value.empty() && value != usual) index.options.push_back({keyword, value});
  };
  add("ON", to_upper(text("key_type")));
  const Words prefixes = texts_of(definition.value_of("prefixes"));
  if (!prefixes.empty() && prefixes != Words{""})
    index.options.push_back(with_count("PREFIX", prefixes));
  add("FILTER", text("filter"));
  add("LANGUAGE", text("default_language"), "english");
  add("LANGUAGE_FIELD", text("language_field"));
  if (!is_one(text("default_score"))) add("SCORE", text("default_score"));
  add("SCORE_FIELD", text("score_field"));
  add("PAYLOAD_FIELD", text("payload_field"), "__payload");
  if (text("indexes_all") == "true") add("INDEXALL", "ENABLE");
}

// valkey-search lists the stop words even if they are the default ones.
void read_stop_words(const Answer& list, SourceIndex& index) {
  if (!is_array(list)) return;
  Words words = texts_of(list), usual = search::StopWords().words();
  std::ranges::sort(words);
  std::ranges::sort(usual);
  if (!index.is_of_valkey || words != usual)
    index.options.push_back(with_count("STOPWORDS", words));
}

void read_valkey_options(const Answer& info, SourceIndex& index) {
  const auto text = [&](Bytes name) { return text_of(info.value_of(name)); };
  if (text("with_offsets") == "0") index.options.push_back({"NOOFFSETS"});
  if (const std::string signs = text("punctuation"); !signs.empty() && signs != kValkeyPunctuation)
    index.options.push_back({"PUNCTUATION", signs});
  if (const std::string size = text("min_stem_size"); !size.empty() && size != "4")
    index.options.push_back({"MINSTEMSIZE", size});
}

}  // namespace

std::string shown_name(Bytes name) {
  constexpr size_t kShownBytesMax = 100;
  return "'" + std::string(name.substr(0, kShownBytesMax)) +
         (name.size() > kShownBytesMax ? "...'" : "'");
}

void SourceIndex::add(Kind kind, const std::string& text) {
  findings.push_back({kind, "The index " + shown_name(name) + " " + text});
}

SourceIndex read_index_info(const std::string& name, const Answer& info) {
  SourceIndex index{.name = name};
  index.documents = parse_int(text_of(info.value_of("num_docs"))).value_or(0);
  index.is_of_valkey = !info.value_of("backfill_in_progress").text.empty();
  const Answer& definition = info.value_of("index_definition");
  read_definition(definition, index);
  for (std::string& flag : texts_of(info.value_of("index_options")))
    index.options.push_back({std::move(flag)});
  read_stop_words(info.value_of(index.is_of_valkey ? "stop_words" : "stopwords_list"), index);
  if (index.is_of_valkey) read_valkey_options(info, index);

  // Without its definition the index would cover all hashes, so it gets no fields either.
  const std::string key_type = to_upper(definition.value_of("key_type").text);
  if (key_type.empty()) return index;
  for (const char* const list : {"attributes", "fields"}) {
    for (const Answer& attribute : info.value_of(list).elements) {
      if (!attribute.elements.empty())
        index.fields.push_back(read_field(attribute, key_type == "JSON", index));
    }
  }
  return index;
}

}  // namespace cobnut::cli::check
