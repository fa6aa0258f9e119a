#include "search/aggregate/matched_terms.h"

#include <algorithm>

#include "search/expression/expression.h"
#include "search/text/tokenizer.h"

namespace cobnut::search::aggregation {
namespace {

struct TermCollector {
  static constexpr size_t kTermsMax = 100, kWordSteps = 10;

  const Definition& definition;
  std::span<const std::span<const Value>> texts;  // by field, then by row
  size_t row;
  ValuePool& pool;
  Budget& budget;
  std::vector<Value> found = {};

  void collect(const QueryNode& node) {
    if (node.kind == QueryNode::Kind::kNot || !budget.step()) return;
    for (const QueryNode& child : node.children) collect(child);
    if (node.kind != QueryNode::Kind::kTerm && node.kind != QueryNode::Kind::kTermPattern) return;
    for (const FieldNumber field : node.fields) {
      const Value text = texts[field][row];
      if (budget.step(text.cost()) && text.is_string())
        scan(node, definition.fields[field], text.string());
    }
  }

  void scan(const QueryNode& term, const Field& field, Bytes text) {
    Tokenizer words(text, field, definition.stop_words, definition.language);
    while (found.size() < kTermsMax && budget.step(kWordSteps + found.size()) && words.next()) {
      const bool is_by_variant = !words.variant().empty() && matches(term, words.variant());
      const bool is_by_stem = !words.stem().empty() && term.term == words.stem();
      if (is_by_variant || is_by_stem || matches(term, words.word()))
        note(is_by_variant && words.has_pair() ? words.variant() : words.word());
    }
  }

  bool matches(const QueryNode& term, Bytes word) {
    if (term.kind == QueryNode::Kind::kTermPattern) return term.pattern.matches(word, budget);
    return !word.empty() && term.term == word;
  }

  void note(Bytes word) {
    if (std::ranges::none_of(found, [&](Value known) { return known.string() == word; }))
      found.push_back(pool.copy(Value(word), budget));
  }
};

}  // namespace

void find_matched_terms(const Query& query, const Definition& definition, Frame& frame,
                        Budget& budget) {
  size_t column = 0;
  while (frame.columns[column].name != Expression::kMatchedTerms) ++column;
  FrameColumn& result = frame.columns[column];
  std::vector<std::span<const Value>> texts(definition.fields.size());
  for (const Field& field : definition.fields) {
    if (field.type == FieldType::kText) texts[field.number] = frame.columns[++column].values;
  }
  result.fill(frame.size, budget, [&](size_t row) {
    TermCollector terms{definition, texts, row, frame.pool, budget};
    terms.collect(query.root);
    return terms.found.empty() ? Value::null() : frame.pool.copy(Value(terms.found), budget);
  });
}

}  // namespace cobnut::search::aggregation
