// The operands of a query that name terms: words, phrases, patterns and tags.
#pragma once

#include <optional>
#include <vector>

#include "search/query/token_reader.h"

namespace cobnut::search {

// The TEXT fields that a part of a query searches. A list without fields is absent.
struct TextScope {
  std::optional<TextFields> all, with_stems, with_empty;
};
TextScope make_scope(const Definition& definition, std::vector<FieldNumber> numbers);

// Reads a word, a phrase, a pattern or a fuzzy word. Stop words give no node.
std::optional<QueryNode> read_text(TokenReader& in, const TextScope& scope);

// Reads what follows "@name:{".
QueryNode read_tags(TokenReader& in, const Token& name);

}  // namespace cobnut::search
