// The readers of the operands of a query. parse.cc has the operators.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "search/query/token_reader.h"

namespace cobnut::search {

// ---- attributes.cc: what may follow an operand, as in "=>{$weight: 2; $slop: 1}"

// A name and its value. Each conversion fails the query if the value does not fit.
class Attribute {
 public:
  Attribute(TokenReader& in, Bytes name);  // reads the value

  bool is(Bytes name) const;  // in any case
  std::string text() const;   // never empty
  int64_t integer(int64_t min, int64_t max) const;
  double real() const;  // finite, and not negative
  bool boolean() const;
  size_t choice(std::span<const Bytes> names) const;
  void fail_as_unknown() const;

 private:
  void fail_as_invalid() const;

  TokenReader& in_;
  Bytes name_, value_;
};

// Reads the lists of attributes that come next, if any.
void read_attributes(TokenReader& in, const std::function<void(const Attribute&)>& apply);

// Applies $weight, $slop, $inorder or $phonetic. Any other attribute is an error.
void apply_attribute(TokenReader& in, const Attribute& attribute, QueryNode& node);

// ---- terms.cc: words, phrases, patterns and tags

// The TEXT fields that a part of a query searches. A list without fields is absent.
struct TextScope {
  std::optional<TextFields> all, with_stems, with_empty;
};
TextScope make_scope(const Definition& definition, std::vector<FieldNumber> numbers);

// Reads a word, a phrase, a pattern or a fuzzy word. Stop words give no node.
std::optional<QueryNode> read_text(TokenReader& in, const TextScope& scope);

// Reads what follows "@name:{".
QueryNode read_tags(TokenReader& in, const Token& name);

// ---- ranges.cc: numeric ranges, comparisons and circles

QueryNode read_range(TokenReader& in, const Token& name);       // reads what follows "@name:["
QueryNode read_comparison(TokenReader& in, const Token& name);  // reads what follows "@name"

// ---- vectors.cc: KNN and VECTOR_RANGE

// Reads what follows the "=>" after the filter, with its attributes.
VectorQuery read_knn(TokenReader& in);

// Reads what follows "@name:[VECTOR_RANGE", without its attributes.
QueryNode read_vector_range(TokenReader& in, const Token& name);

// False: the attribute is not about vectors.
bool apply_vector_attribute(const Attribute& attribute, VectorQuery& query);

}  // namespace cobnut::search
