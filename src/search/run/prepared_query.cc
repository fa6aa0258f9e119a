#include "search/run/prepared_query.h"

#include <utility>

#include "base/text.h"
#include "search/query/parse.h"
#include "search/schema/arg_reader.h"

namespace cobnut::search {

struct ParsedAhead {
  const Definition* definition;  // FT.ALTER may replace it before the query runs
  Query query;
};

namespace {

Result<Query> query_of(const Selection& selection, const Definition& definition, Budget& budget) {
  const ParsedAhead* const ahead = selection.parsed.get();
  if (ahead != nullptr && ahead->definition == &definition) return ahead->query;
  return parse_query(selection.query, definition, selection.options, &budget);
}

QueryNode node_of(const FieldFilter& filter, const Definition& definition) {
  QueryNode node;
  if (filter.field >= definition.fields.size()) return node;
  const Field& field = definition.fields[filter.field];
  if (field.no_index) return node;
  if (field.type == FieldType::kNumeric) node.kind = QueryNode::Kind::kNumbers;
  if (field.type == FieldType::kGeo) node.kind = QueryNode::Kind::kGeo;
  node.field = filter.field;
  node.numbers = filter.numbers;
  node.circle = filter.circle;
  return node;
}

void add_filters(const Selection& selection, const Definition& definition, QueryNode& root) {
  if (selection.filters.empty()) return;
  QueryNode all;
  all.kind = QueryNode::Kind::kAnd;
  all.children.push_back(std::move(root));
  for (const FieldFilter& filter : selection.filters)
    all.children.push_back(node_of(filter, definition));
  root = std::move(all);
}

void note_ranges(const QueryNode& node, PreparedQuery& query) {
  for (const QueryNode& child : node.children) note_ranges(child, query);
  if (node.kind != QueryNode::Kind::kVectorRange) return;
  query.has_vectors = true;
  if (node.vector->distance_name.empty()) return;
  query.named_ranges.push_back(node.vector.get());
  query.distance_names.push_back(node.vector->distance_name);
}

Result<Scorer> scorer_named(Bytes name) {
  if (name.empty()) return Scorer::kBm25Std;
  if (const std::optional<Scorer> scorer = find_scorer(name)) return *scorer;
  if (equal_ignore_case(name, "HAMMING")) return Error{not_supported("HAMMING")};
  return Error{"No such scorer " + shown(name)};
}

}  // namespace

// The copy of a long query would hold the loop, while the parser yields.
bool parse_ahead(Selection& selection, const Definition& definition, Budget& budget) {
  constexpr size_t kKeptQueryBytesMax = 1024;
  Result<Query> query = query_of(selection, definition, budget);
  if (!query) return false;
  if (selection.query.size() <= kKeptQueryBytesMax)
    selection.parsed = std::make_shared<ParsedAhead>(ParsedAhead{&definition, std::move(*query)});
  return true;
}

Result<PreparedQuery> prepare_query(const Selection& selection, const Definition& definition,
                                    Budget& budget) {
  Result<Scorer> scorer = scorer_named(selection.scorer);
  RETURN_IF_ERROR(scorer);
  Result<Query> parsed = query_of(selection, definition, budget);
  RETURN_IF_ERROR(parsed);

  PreparedQuery query{std::move(*parsed)};
  add_filters(selection, definition, query.root);
  query.has_vectors = query.knn.has_value();
  if (query.knn) query.distance_names.push_back(query.knn->distance_name);
  note_ranges(query.root, query);
  const bool ranks_by_score = selection.order == Selection::Order::kRank && !query.knn;
  if (selection.limit > 0 && (selection.with_scores || ranks_by_score)) query.scorer = *scorer;
  return query;
}

}  // namespace cobnut::search
