// The keywords of a schema, which FT.CREATE reads and FT.INFO writes.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "search/schema/definition.h"

namespace cobnut::search {

// Each list is in the order of its enum.
inline constexpr Bytes kKeyTypeNames[] = {"HASH", "JSON"};
inline constexpr Bytes kFieldTypeNames[] = {"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"};
inline constexpr Bytes kAlgorithmNames[] = {"FLAT", "HNSW"};
inline constexpr Bytes kVectorTypeNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                             "BFLOAT16", "INT8",    "UINT8"};
inline constexpr Bytes kMetricNames[] = {"L2", "IP", "COSINE"};

constexpr Bytes name_of(KeyType type) { return kKeyTypeNames[static_cast<int>(type)]; }
constexpr Bytes name_of(FieldType type) { return kFieldTypeNames[static_cast<int>(type)]; }
constexpr Bytes name_of(VectorAlgorithm kind) { return kAlgorithmNames[static_cast<int>(kind)]; }
constexpr Bytes name_of(VectorType type) { return kVectorTypeNames[static_cast<int>(type)]; }
constexpr Bytes name_of(DistanceMetric metric) { return kMetricNames[static_cast<int>(metric)]; }

struct IndexFlag {
  Bytes name;
  bool Definition::*member;
};
inline constexpr IndexFlag kIndexFlags[] = {
    {"NOFREQS", &Definition::no_frequencies},        {"NOFIELDS", &Definition::no_fields},
    {"NOOFFSETS", &Definition::no_offsets},          {"NOHL", &Definition::no_highlight},
    {"MAXTEXTFIELDS", &Definition::max_text_fields},
};

struct FieldFlag {
  Bytes name;
  bool Field::*member;
  FieldType first, last;  // the range of types that may have it
};
inline constexpr FieldFlag kFieldFlags[] = {
    {"CASESENSITIVE", &Field::case_sensitive, FieldType::kTag, FieldType::kTag},
    {"SORTABLE", &Field::sortable, FieldType::kText, FieldType::kGeo},
    {"UNF", &Field::unnormalized, FieldType::kText, FieldType::kGeo},
    {"NOSTEM", &Field::no_stem, FieldType::kText, FieldType::kText},
    {"NOINDEX", &Field::no_index, FieldType::kText, FieldType::kGeo},
    {"WITHSUFFIXTRIE", &Field::suffix_trie, FieldType::kText, FieldType::kTag},
    {"INDEXEMPTY", &Field::index_empty, FieldType::kText, FieldType::kTag},
    {"INDEXMISSING", &Field::index_missing, FieldType::kText, FieldType::kVector},
};

// The names of those `flags` that a definition or a field has set.
std::vector<Bytes> names_of_set(const auto& flags, const auto& owner) {
  std::vector<Bytes> names;
  for (const auto& flag : flags) {
    if (owner.*flag.member) names.push_back(flag.name);
  }
  return names;
}

}  // namespace cobnut::search
