#include "search/run/candidates.h"

#include <algorithm>
#include <functional>

#include "base/assert.h"
#include "base/numbers.h"
#include "search/match/listings.h"
#include "search/match/matcher.h"
#include "search/segment/encoding.h"
#include "search/text/tokenizer.h"

namespace cobnut::search {
namespace {

// WHERE compares decimal numbers by their values, so that 1.0 equals 1. Tags do not.
bool may_be_decimal(Bytes text) {
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  return text.find_first_not_of("0123456789.") == Bytes::npos;
}

// A query that matches at least the documents whose field equals `value`.
std::optional<QueryNode> equality_node(const Field& field, Bytes value) {
  QueryNode node;
  node.field = field.number;
  if (field.type == FieldType::kNumeric) {
    const std::optional<double> number = parse_double(value);
    if (!number) return std::nullopt;
    node.kind = QueryNode::Kind::kNumbers;
    node.numbers = {*number, *number};
    return node;
  }
  if (field.type != FieldType::kTag || may_be_decimal(value)) return std::nullopt;
  TagSplitter tags(value, field);
  if (!tags.next()) return std::nullopt;
  node.kind = QueryNode::Kind::kTag;
  node.term = tags.tag();
  if (tags.next()) return std::nullopt;
  return node;
}

}  // namespace

std::optional<uint16_t> field_for_equality(const Definition& definition, Bytes hash_field,
                                           Bytes value) {
  if (definition.on != KeyType::kHash || !definition.filter.empty() || definition.skip_initial_scan)
    return std::nullopt;
  // WHERE compares the whole text of an array, and the index has only its elements.
  for (const TypedTable& table : definition.tables) {
    const auto column = std::ranges::find(table.columns, hash_field, &TypedColumn::name);
    if (column != table.columns.end() && column->type.is_array) return std::nullopt;
  }
  for (const Field& field : definition.fields) {
    if (field.identifier == hash_field && !field.no_index && equality_node(field, value))
      return field.number;
  }
  return std::nullopt;
}

std::vector<KeyId> equality_candidates(const Definition& definition, const IndexSnapshot& snapshot,
                                       uint16_t field, Bytes value, int64_t now_ms,
                                       Budget& budget) {
  const std::optional<QueryNode> node = equality_node(definition.fields[field], value);
  ASSERT(node.has_value());
  std::vector<KeyId> ids = failed_documents(snapshot, now_ms, budget);
  Matcher(snapshot, *node, {.now_ms = now_ms}, budget).for_each([&](const Match& match) {
    if (budget.take(sizeof(KeyId))) ids.push_back(match.id());
  });
  if (!budget.ok()) return {};
  std::sort(ids.begin(), ids.end(), stepping(budget, std::less<>()));
  return ids;
}

}  // namespace cobnut::search
