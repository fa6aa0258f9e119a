// What FT.CREATE says about an index: the keys that it covers, and their fields.
// Plain data. It does not change once it is parsed, so any thread may read it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/schema/vector_options.h"
#include "search/text/language.h"
#include "search/text/stop_words.h"
#include "store_protocol/column_types.h"

namespace cobnut::search {

using FieldNumber = uint16_t;  // an index into Definition::fields

enum class FieldType : uint8_t { kText, kTag, kNumeric, kGeo, kVector };
enum class KeyType : uint8_t { kHash, kJson };

struct Field {
  std::string identifier;  // the field of a hash, or a JSONPath; several fields may share it
  std::string name;        // what queries call it: AS, or else the identifier
  FieldNumber number = 0;
  FieldType type = FieldType::kText;

  bool sortable = false;
  bool unnormalized = false;   // UNF: a sortable string keeps its case
  bool no_index = false;       // no query matches it
  bool index_missing = false;  // for ismissing()
  bool index_empty = false;    // an empty text or tag is indexed as the empty term
  bool suffix_trie = false;    // only for FT.INFO

  double weight = 1;            // TEXT
  bool no_stem = false;         // TEXT
  char separator = 0;           // TAG; 0: none
  bool case_sensitive = false;  // TAG
  VectorOptions vector;         // VECTOR

  bool operator==(const Field&) const = default;
};

// The SQL table whose rows are the hashes of a map.
struct TypedTable {
  std::string prefix;    // the prefix of the map
  size_t key_start = 0;  // where the row's key begins in the name of a key
  TypedColumns columns;

  bool operator==(const TypedTable&) const = default;
};

struct Definition {
  static constexpr size_t kFieldsMax = 1024;
  static constexpr size_t kPrefixesMax = 1024;
  // Limit on the total size of the arguments.
  static constexpr size_t kBytesMax = size_t{256} << 10;

  std::string name;
  KeyType on = KeyType::kHash;
  std::vector<std::string> prefixes;  // never empty: without PREFIX it holds ""
  std::string filter;                 // an expression; empty: none
  Language language = Language::kEnglish;
  std::string language_field;  // an identifier; empty: not given
  double score = 1;
  std::string score_field;  // an identifier; empty: not given
  StopWords stop_words;
  bool skip_initial_scan = false;
  std::vector<Field> fields;
  // The server adds these (search/columns/tables.h). The longest prefix comes first.
  std::vector<TypedTable> tables;

  bool no_offsets = false, no_highlight = false;  // Either forbids snippets.
  // Only for FT.INFO.
  bool no_fields = false, no_frequencies = false;
  bool max_text_fields = false, index_all = false;

  bool covers(Bytes key) const {
    return std::ranges::any_of(prefixes, [key](Bytes prefix) { return key.starts_with(prefix); });
  }

  const Field* find(Bytes field_name) const {  // null: there is none
    const auto found = std::ranges::find(fields, field_name, &Field::name);
    return found == fields.end() ? nullptr : &*found;
  }

  bool operator==(const Definition&) const = default;
};

}  // namespace cobnut::search
